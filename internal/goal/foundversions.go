package goal

import (
	"path"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/spec"
	"quorate.dev/quorate/internal/workload"
)

// What others have installed keeps its version until the file names another than the control
// plane has: many a cluster is adopted with kubelets that are behind.

// ProxyAddon is the version of a kube-proxy that others have deployed.
const ProxyAddon = "kube-proxy-version"

// upgraded says that quorate brings an adopted cluster to the file's version of Kubernetes, or
// has: an API server has another, or a host that was found was sent that kubelet.
func (g *Goal) upgraded(seen map[model.HostID]HostTraits) bool {
	return g.Layout.Origin == model.FoundPods && slices.ContainsFunc(g.File.Spec.Hosts, func(h spec.Host) bool {
		is := seen[model.HostID(h.Name)]
		return h.Has(spec.RoleControlPlane) && is.APIServer != "" && is.APIServer != g.Artifacts.Versions.Kubernetes ||
			g.File.IsFound(h.Name) && !is.Blank && slices.Contains(is.Brought, g.VersionLink("kubelet"))
	})
}

// foundVersions adds what a node of others needs for other versions: the images, and the tools
// that import them and end pods. The programs that will replace theirs lie ready under other
// names, for a link named kubelet makes a host quorate's own.
func (g *Goal) foundVersions(h *Host, seen HostTraits) {
	sc, kubelet, names := h.Scene, h.Services[model.Kubelet], map[string]string{}
	etcd := sc.Pods[model.Etcd] != workload.NoPod && seen.Etcd != "" && seen.Etcd != g.Artifacts.Versions.Etcd
	g.EtcdChanges = g.EtcdChanges || etcd
	if kubelet == nil || !kubelet.Untouched {
		return
	}
	if g.Upgraded {
		kubelet.Version = g.Artifacts.Versions.Kubernetes
		names = map[string]string{"kubelet": "next-kubelet", "kubeadm": "next-kubeadm", "kubectl": "next-kubectl"}
		if h.Images = []string{sc.ImageKubeProxy}; h.Node.ControlPlane {
			h.Images = append(h.Images, sc.ImageAPIServer, sc.ImageControllerManager, sc.ImageScheduler)
		}
	}
	if etcd || g.Upgraded && h.Node.Etcd && seen.Etcd == "" {
		h.Images = append(h.Images, sc.ImageEtcd)
	}
	if len(h.Images) > 0 {
		names["ctr"], names["crictl"] = "ctr", "crictl"
	}
	for _, f := range g.Artifacts.Programs {
		if names[f.Name] != "" {
			h.Programs[path.Join(g.Layout.Bin, names[f.Name])] = f
		}
	}
}

// pinned says why the versions of a host cannot be changed; "": they can.
func (h *Host) pinned() string {
	switch at := h.Scene.Layout; {
	case at.Origin == model.FoundUnits:
		return "quorate cannot change the versions of hand-written units yet"
	case at.CRIO && h.Scene.Pods[model.APIServer] != workload.NoPod:
		return "quorate cannot upgrade static pods on CRI-O yet: it would not see when the new one runs"
	}
	return ""
}
