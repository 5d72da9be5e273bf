package doctor

import (
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// lostFiles reports lost certificates, keys and kubeconfigs: those that the observation covers, and any that a process has in its flags.
func (s *Seen) lostFiles(found record) {
	named := map[model.HostID][]string{}
	for _, f := range s.LostFiles() {
		id := model.HostID(f.Host)
		named[id] = append(named[id], f.Paths...)
		found(f.Finding)
	}
	for _, id := range s.LoggedIn() {
		for _, v := range compared {
			want := s.Goal.Host(id).Services[v]
			if want == nil {
				continue
			}
			for _, file := range s.lostBy(id, v) {
				fix := observe.RestoreFile(s.Goal.Host(id), s.Facts[id], file)
				report := found.manual
				if slices.ContainsFunc(want.Files, func(f service.File) bool { return f.Path == file }) ||
					slices.ContainsFunc(want.Copies, func(c service.Copy) bool { return c.To == file }) {
					fix = runApply
					report = found.byApply
				}
				if !slices.Contains(named[id], file) {
					named[id] = append(named[id], file)
					report(id, fix, "%s is missing or empty, and %s needs it", file, v)
				}
			}
		}
	}
}

// missingAdminConfs returns a note for each adopted control plane node without admin.conf. It is not a finding, because some operators
// delete that file on purpose.
func (s *Seen) missingAdminConfs() (notes []string) {
	for _, id := range s.LoggedIn() {
		h, files, at := s.Goal.Host(id), s.Facts[id].Files, s.Goal.Layout.PKI
		conf := at.ConfFile(pki.AdminConf)
		if h.Origin == model.FoundPods && h.Node.ControlPlane && files[at.Leaf(pki.APIServer).Cert] != nil && files[conf] == nil {
			notes = append(notes, string(id)+": "+conf+" is missing; unless that is intended, run `touch "+conf+"` there, and then "+
				runApply)
		}
	}
	return notes
}

// lostBy returns the missing files that a component names in its flags, or of which it has a copy.
func (s *Seen) lostBy(id model.HostID, v model.Component) []string {
	files, sums := inspect.Lines(s.process(id, "lost "+v.String())), s.Facts[id].Sums
	for _, c := range s.Goal.Host(id).Services[v].Copies {
		if sums[c.From] == "" && sums[c.To] != "" {
			files = append(files, c.From)
		}
	}
	return files
}

// lostManifests reports the missing and damaged manifests of a host that has others.
func (s *Seen) lostManifests(found record) {
	for _, id := range s.LoggedIn() {
		f := s.Facts[id]
		hasManifest := func(v model.Component) bool { return f.Services[v].Manifest != "" }
		if s.Have.Hosts[id].Move.Active() || !slices.ContainsFunc(compared, hasManifest) {
			continue
		}
		fix := runApply
		report := found.byApply
		if s.Goal.Layout.Origins.Adopted() && len(s.Have.Serving()) == 0 { // kubeadm's configuration is in the cluster
			fix = "restore it from a backup, or with kubeadm init phase and the cluster's kubeadm configuration"
			report = found.manual
		}
		for _, v := range compared {
			switch want, is := s.Goal.Host(id).Services[v], f.Services[v]; {
			case want == nil || want.Made == nil:
			case is.Manifest == "":
				report(id, fix, "%s is missing or empty", want.Path())
			case !service.WholeManifest(is.Manifest) && !is.Up:
				aside := path.Join(path.Dir(want.Path()), "..", path.Base(want.Path())+".damaged")
				found.manual(id, "run `mv "+want.Path()+" "+aside+"`, and then "+fix+"; or correct the file, which keeps "+
					"any manual changes",
					"%s is not a complete pod manifest", want.Path())
			}
		}
	}
}

// lostUnits reports the adopted units that no longer exist or are masked. An apply neither writes nor unmasks them.
func (s *Seen) lostUnits(found say) {
	for _, id := range s.LoggedIn() {
		f := s.Facts[id]
		remains := func(v model.Component) bool { return v != model.Containerd && f.Services[v].Installed }
		if wasReinstalled := f.KubeletCert == nil && !slices.ContainsFunc(compared, remains); wasReinstalled {
			continue
		}

		for v := range model.NumComponents {
			is := f.Services[v]
			if is.Up || (is.Installed && !is.Masked) || !s.wasAdoptedAsUnit(id, v) {
				continue
			}

			unit := s.Goal.LayoutOn(id).Service(v)
			start := ", then run `systemctl daemon-reload` and `systemctl enable --now " + unit + "`"
			if is.Masked {
				found(id, "restore the unit file if it is empty, or undo the mask with `systemctl unmask "+unit+"`"+start,
					"the unit %s is masked or empty; it ran %s when the cluster was adopted", unit, v)
			} else {
				found(id, "restore the unit file from a backup of this host or from its package"+start,
					"the unit %s does not exist; it ran %s when the cluster was adopted", unit, v)
			}
		}
	}
}

// wasAdoptedAsUnit is false for a unit that an apply would copy from another host.
func (s *Seen) wasAdoptedAsUnit(id model.HostID, v model.Component) bool {
	h := s.Goal.Host(id)
	if !h.Origin.Found() || h.Services[v] == nil || h.Inputs.Pods[v] {
		return false
	}

	_, isUnit := h.Services[v].Kind.(service.Adopted)
	isCopy := slices.Contains(s.Goal.Cloned(), v) && !slices.Contains(s.Goal.File.Spec.Adopted.Runs[v.String()], string(id))
	return isUnit && !isCopy
}

// alteredFiles reports quorate's own files and binaries that something else has changed.
func (s *Seen) alteredFiles(found say) {
	for _, id := range s.LoggedIn() {
		f := s.Facts[id]
		for _, v := range compared {
			want := s.Goal.Host(id).Services[v]
			if want == nil {
				continue
			}
			if files := want.Altered(f.Services[v], f.Sums); len(files) > 0 {
				found(id, runApply, "the configuration of %s was changed or deleted outside quorate: %s", v, strings.Join(files, ", "))
			}
			binary := s.Goal.LayoutOn(id).Binary(v.String())
			_, ours := s.Goal.Host(id).Binaries[binary]
			if sum := f.Binaries[binary]; ours && sum != "" && f.Stored[binary] != "" && sum != path.Base(path.Dir(f.Stored[binary])) {
				found(id, runApply, "%s is not the binary that quorate installed", binary)
			}
		}
	}
}
