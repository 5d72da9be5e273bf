package observe

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

const applyRestores = "run `quorate apply`"

// Lost is a finding about lost files.
type Lost struct {
	finding.Finding
	Paths []string
}

// LostFiles returns the certificates, keys and kubeconfigs that hosts have lost, with one finding for each host and fix.
func (o *Observation) LostFiles() (found []Lost) {
	keys := ReadKeys(o.Goal, o.Facts, o.Former)
	for _, id := range o.LoggedIn() {
		want, f := o.Goal.Host(id), o.Facts[id]
		var byFix lists.Groups[string, Lost]
		for _, lost := range keys.lost(want, f) {
			byFix.Add(lost.Fix, lost)
		}
		for _, lost := range lostCerts(want, f) {
			if o.Have.MissingKeys.CA {
				lost.Fix = "have your CA issue what is lost, or let quorate apply do so: " + o.Have.MissingKeys.Why.Error()
				lost.ByApply = false
			}
			byFix.Add(lost.Fix, lost)
		}

		for _, group := range byFix.All() {
			all := group[0]
			all.Host = string(id)
			for _, lost := range group[1:] {
				all.Problem += "; " + lost.Problem
				all.Paths = append(all.Paths, lost.Paths...)
			}
			found = append(found, all)
		}
	}
	return found
}

// restorable describes lost files that an apply restores.
func restorable(problem string, paths ...string) Lost {
	return Lost{Finding: finding.Finding{Problem: problem, Fix: applyRestores, ByApply: true}, Paths: paths}
}

// hadCerts reports whether a host has the main component of its role, which is installed only after its keys and certificates.
func hadCerts(want *goal.Host, f inspect.Facts) bool {
	switch {
	case want.Node.ControlPlane:
		return f.Services[model.APIServer].Installed
	case want.Node.Etcd:
		return f.Services[model.Etcd].Installed
	}
	return want.Node.Worker && f.Server != ""
}

// lost returns the shared files that a host has lost.
func (k Keyring) lost(want *goal.Host, f inspect.Facts) (found []Lost) {
	_, holds := k.held[model.HostID(want.Node.Name)]
	// The hosts of hand-written units need not all have the same files.
	if !hadCerts(want, f) || want.Origin == model.FoundUnits && !holds && (k.Shared != nil || !want.Node.ControlPlane) {
		return nil
	}
	keys := pki.Shared{Encryption: f.Files[k.at.Encryption]}
	if k.Shared != nil {
		keys = *k.Shared
	}
	for _, file := range keys.FilesFor(want.Node, k.at) {
		damage := pki.Damage(f.Files, file.Path, k.at)
		if damage == "" || holds && !slices.Contains(pki.PublicPaths(k.at), file.Path) {
			continue
		}
		lost := restorable(file.Path+" "+damage, file.Path)
		if k.Shared == nil && want.Node.ControlPlane {
			lost.Fix = RestoreFile(want, f, file.Path)
			lost.ByApply = false
		}
		found = append(found, lost)
	}
	return found
}

// RestoreFile says how to get back a file that quorate cannot generate. A service's copy belongs to that service's user, so it is for the
// operator to trust it.
func RestoreFile(want *goal.Host, f inspect.Facts, path string) string {
	mode := "600"
	if slices.Contains(pki.PublicPaths(want.Inputs.Layout.PKI), path) {
		mode = "644"
	}
	for _, s := range want.Services {
		if s == nil {
			continue
		}
		for _, c := range s.Copies {
			if sum := f.Sums[c.To]; c.From == path && sum != "" && sum != f.Sums[path] {
				return fmt.Sprintf("%s has a copy: run `install -D -m %s %s %s` on the host", s.Name, mode, host.Quote(c.To), host.Quote(path))
			}
		}
	}
	return "restore from a backup, and do not restart the host or its components until then"
}

// whyLost describes the result of lost for a plan, with the fixes that are up to the operator.
func (k Keyring) whyLost(want *goal.Host, f inspect.Facts) string {
	return strings.Join(lists.Map(k.lost(want, f), func(lost Lost) string {
		if lost.ByApply {
			return lost.Problem
		}
		return lost.Problem + " (" + lost.Fix + ")"
	}), "; ")
}

// lostCerts describes the host's own certificates and kubeconfigs that it has lost.
func lostCerts(want *goal.Host, f inspect.Facts) (problems []Lost) {
	if !hadCerts(want, f) {
		return nil
	}
	for _, c := range want.Certs {
		switch {
		case c.OnlyEnd || pki.IsPEM(f.Files[c.Path]):
		case c.Path == c.KeyPath:
			problems = append(problems, restorable(c.Path+" is missing or damaged", c.Path))
		default:
			problems = append(problems, restorable(c.Path+" or "+c.KeyPath+" is missing or damaged", c.Path, c.KeyPath))
		}
	}
	if why := lostKubeletCert(want, f); why != "" {
		problems = append(problems, restorable(why, want.Inputs.Layout.Kubelet.ClientPEM))
	}
	return problems
}

// lostKubeletCert describes a lost client certificate that the kubelet gets back when quorate starts it, or returns "".
func lostKubeletCert(want *goal.Host, f inspect.Facts) string {
	if !f.KubeletKeyLost || want.Methods[model.Kubelet] != goal.RenderUnit {
		return ""
	}
	return want.Inputs.Layout.Kubelet.ClientPEM + " is missing or damaged"
}

// explained returns the state of a host's keys, with the files that must be copied to it as the reason.
func (k Keyring) explained(want *goal.Host, id model.HostID, f inspect.Facts) model.Known[model.Keys] {
	state := model.Is(k.state(want.Node, id, f))
	if state.Is(model.SharedKeys) {
		return state
	}
	return state.Because(k.whyLost(want, f))
}

// lostPublic describes the files that salvage has replaced for a control plane node.
func (k Keyring) lostPublic(f inspect.Facts) (problems []string) {
	for _, path := range lists.Set(pki.PublicPaths(k.at)) {
		if damage := pki.Damage(f.Files, path, k.at); damage != "" {
			problems = append(problems, path+" "+damage)
		}
	}
	return problems
}
