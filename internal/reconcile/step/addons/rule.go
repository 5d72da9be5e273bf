package addons

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/lists"
)

func Rule(have, want model.Cluster) (out []plan.Step) {
	through := have.Serving()
	if _, is := want.Addons[addon.AddonKubeadm]; is { // a removed host has no kubeadm configuration
		through = lists.Where(through, func(id model.HostID) bool { return want.Hosts[id].Roles != 0 })
	}
	if len(through) == 0 {
		through = want.Critical()
	}
	if len(through) == 0 {
		return nil
	}
	i := 0
	for _, name := range slices.Sorted(maps.Keys(want.Addons)) {
		id := through[i%len(through)]
		if updatesProxy(have, want, name) { // an interrupted trial resumes on the same node
			id = through[0]
		}
		switch off := want.Addons[name].Is(model.Installed{}); {
		case off && have.Addons[name].Not(model.Installed{}): // only if it is known to be installed
			out = append(out, RemoveAddon{precond.HostOf(want, id), name})
		case !off && (!model.Same(have.Addons[name], want.Addons[name]) || HasOtherServer(name, have.Published, want.Published)):
			out = append(out, addonStep(have, want, precond.HostOf(want, id), name))
		default:
			continue
		}
		i++
	}
	return out
}

// addonStep returns the step that brings an add-on to its desired state, through the API server of a host. kubeadm's add-ons in an
// adopted cluster are edited rather than rendered, and only their workloads wait for their turn in an upgrade.
func addonStep(have, want model.Cluster, at precond.Host, name string) plan.Step {
	digest, adopted := want.Addons[name].Or(model.Installed{}).Digest, want.Origins.AdoptedKubeadm()
	s := Addon{at, name, digest, whyAddon(have.Addons[name], digest), want.Published, nil, updatesProxy(have, want, name)}
	if !adopted || name == goal.ProxyAddon || name == goal.DNSAddon {
		s.early = addonInTurn(have, want, at, name)
	}
	if name == goal.KubeletAddon || name == goal.ClusterAddon {
		s.early = afterKubelets(have, want, name)
	}
	if name == goal.ClusterAddon && s.early == nil {
		s.early = afterProxySwitch(have, want)
	}
	if !adopted || !slices.Contains(ByKubeadm, name) {
		return s
	}
	if !model.Same(have.Addons[name], want.Addons[name]) {
		s.names = model.Published{} // publish the endpoint only once the certificates include it
	}
	return EditAddon{s}
}

// whyAddon returns the reason for applying an add-on, or "" if it is new.
func whyAddon(have model.Known[model.Installed], digest string) string {
	switch is := have.Or(model.Installed{}); {
	case !have.Known():
		return "not known to be applied"
	case is == model.Installed{}:
		return ""
	case is.Digest != digest:
		return "changed"
	case is.Valid:
		return "it points to a server other than the endpoint"
	}
	return "its pods are not ready"
}

// addonInTurn returns why an installed add-on cannot be changed yet: kubeadm must have the desired version, no pod may be newer than an
// API server, and the nodes must have the images, since they do not pull them.
func addonInTurn(have, want model.Cluster, at precond.Host, name string) error {
	pods := name == addon.AddonKubeProxy || name == addon.AddonCNI || slices.Contains(workloads, name)
	is, h := have.Addons[name].Or(model.Installed{}).Digest, have.Hosts[at.ID]
	switch {
	case name == goal.ProxyAddon, name == goal.DNSAddon:
	case is == "" || is == want.Addons[name].Or(model.Installed{}).Digest || !pods && name != addon.AddonKubeadm:
		return nil
	case model.Differs(h.Binaries, at.Want.Binaries):
		return errors.New("its binaries are not installed yet")
	case !pods:
		return nil
	}
	// A node that is down never gets its new pod, and counts against the DaemonSet's maxUnavailable, so the rollout would stall.
	for _, id := range have.IDs() {
		if n := have.Hosts[id]; name == addon.AddonCNI && n.Node.Registered.Is(true) && !n.Up() && !n.Unlisted {
			return precond.NotYet(have, id, "the network plugin is updated only while all nodes are reachable")
		}
	}
	for _, id := range want.Order() {
		if n := have.Hosts[id]; n.LeftOut == "" && n.Node.Registered.Is(true) && n.Images.Known() &&
			!model.Same(n.Images, want.Hosts[id].Images) {
			return fmt.Errorf("%s does not have its images yet", id)
		}
	}
	return at.NoneTooOld(have, &h, at.Want.Components[model.APIServer].Version, false)
}
