package goal

import (
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// Adopted components keep their versions until the file specifies a version other than the control plane's, because many clusters are
// adopted with older kubelets.

// The add-ons that track the versions of an adopted kube-proxy and CoreDNS.
const (
	ProxyAddon = "kube-proxy-version"
	DNSAddon   = "coredns-version"
)

// upgraded reports whether quorate is upgrading an adopted cluster to the file's Kubernetes version, or has done so: an API server has a
// different version, or a host that counts has received the file's. A cluster that was manually upgraded beyond the file is left alone.
func (g *Goal) upgraded(seen map[model.HostID]HostTraits) bool {
	if !g.Layout.Origins.Adopted() {
		return false
	}
	to := g.Artifacts.Versions.Kubernetes
	sent := func(is HostTraits, version string) bool {
		return slices.Contains(is.Brought, path.Join(g.Layout.Own.Versions, "kubectl@"+version))
	}
	earlier := func(link string) bool {
		version, found := strings.CutPrefix(path.Base(link), "kubectl@")
		return found && release.Compare(version, to) < 0
	}
	adopted := func(h spec.Host) bool { return g.File.IsFound(h.Name) && !seen[model.HostID(h.Name)].Blank }
	replaced := !slices.ContainsFunc(g.File.Spec.Hosts, func(h spec.Host) bool { return h.Has(spec.RoleControlPlane) && adopted(h) })
	begun := false
	for _, h := range g.File.Spec.Hosts {
		is := seen[model.HostID(h.Name)]
		other := h.Has(spec.RoleControlPlane) && is.APIServer != "" && is.APIServer != to
		if other && release.Compare(is.APIServer, to) > 0 && !sent(is, is.APIServer) {
			return false
		}
		// A host that is added to a kubeadm cluster gets the file's version in any case. Once such hosts have replaced the control
		// plane, an earlier version on one of them shows the upgrade.
		counts := !g.Layout.Origins.Kubeadm() || adopted(h) ||
			replaced && h.Has(spec.RoleControlPlane) && slices.ContainsFunc(is.Brought, earlier)
		begun = begun || other || sent(is, to) && counts
	}
	return begun
}

// wantAdoptedVersions sets the desired version of adopted binaries to the file's, and lists the replacements to stage on the host.
func (g *Goal) wantAdoptedVersions(h *Host, seen HostTraits) {
	var names []string
	to := g.Artifacts.Versions
	for v, s := range h.Services {
		if name := model.Component(v).String(); g.Upgraded && s != nil && s.Version == "" && to.Of(name) == to.Kubernetes {
			s.Version, names = to.Kubernetes, append(names, name, "kubeadm", "kubectl")
		}
	}
	h.addSpares(names)
	if h.Inputs.Pods[model.APIServer] && !g.Upgraded && (release.Compare(seen.APIServer, to.Kubernetes) > 0 ||
		release.Series(seen.Etcd) == release.Series(to.Etcd) && release.Compare(seen.Etcd, to.Etcd) > 0) {
		h.pinned = "a host runs a newer version than the file specifies, and quorate does not roll back what may be a manual upgrade"
	}
}

func (h *Host) addSpares(names []string) {
	h.Spares = append(h.Spares, lists.Where(h.Built.Binaries, func(f artifact.File) bool { return slices.Contains(names, f.Name) })...)
}

// otherEtcd reports whether a host's etcd pod has a different version than the file specifies.
func (g *Goal) otherEtcd(h *Host, seen HostTraits) bool {
	return h.Inputs.Pods[model.Etcd] && seen.Etcd != "" && seen.Etcd != g.Artifacts.Versions.Etcd
}

// wantUpgradeImages adds the images that an adopted node needs for an upgrade, and the tools to import them and to stop pods.
func (g *Goal) wantUpgradeImages(h *Host, etcd bool) {
	in := h.Inputs
	if g.Upgraded {
		if h.Images = []string{in.ImageKubeProxy}; !g.File.Spec.Adopted.PinsDNS() {
			h.Images = append(h.Images, in.ImageCoreDNS)
		}
		if h.Node.ControlPlane {
			h.Images = append(h.Images, in.ImageAPIServer, in.ImageControllerManager, in.ImageScheduler)
		}
	}
	if etcd {
		h.Images = append(h.Images, in.ImageEtcd)
	}
	for _, f := range h.Built.Binaries {
		if len(h.Images) > 0 && (f.Name == "ctr" || f.Name == "crictl") {
			h.Binaries[g.Layout.Binary(f.Name)] = f
		}
	}
}
