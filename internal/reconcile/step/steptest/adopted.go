package steptest

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
)

// Adopted converts c and its goal into an adopted kubeadm cluster, whose runtimes, kubelets and ConfigMaps keep their existing
// configuration. No host has a marker file yet.
func Adopted(c, want model.Cluster) (model.Cluster, model.Cluster) {
	c, want = c.Clone(), want.Clone()
	found := func(h *model.Host) {
		h.Binaries, h.Images = model.Is(service.AsFound), model.Is(model.Set[string]{})
		for _, v := range []model.Component{model.Containerd, model.Kubelet} {
			h.Components[v] = model.ComponentState{Disk: model.Is(service.AsFound), Running: model.Is(service.AsFound)}
		}
	}
	there := map[model.HostID]bool{}
	for _, id := range c.IDs() {
		c.Edit(id, func(h *model.Host) {
			if h.Marked = model.Is(false); h.Runs(model.Kubelet) {
				there[id], h.Origin, h.System = true, model.FoundPods, model.Valid("names")
				h.BecomesWorker = h.Roles == model.Worker && h.Runs(model.APIServer)
				found(h)
				if !h.Roles.Has(model.ControlPlane) {
					h.KubeletServer = c.Published.ClusterInfo
				}
			}
			h.Components[model.PodNetwork] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
		})
	}
	for _, id := range want.IDs() {
		want.Edit(id, func(h *model.Host) {
			if h.Marked = model.Is(true); there[id] {
				found(h)
				if h.Components[model.Balancer].Disk.Or("") != "" {
					h.Binaries = model.Is("quorate-lb")
				}
				if !h.HasLocalLB() && !h.NameResolvesTo.Is(model.SharedAddress) { // it keeps its route
					h.System = model.Valid("names")
					if !c.Hosts[id].BecomesWorker {
						h.Via = c.Hosts[id].Via
					}
				} else if !h.Roles.Has(model.ControlPlane) {
					h.KubeletServer = want.Published.ClusterInfo
				}
			}
			h.Components[model.PodNetwork] = model.ComponentState{}
		})
	}
	for _, name := range []string{"coredns", "metrics-server"} {
		delete(c.Addons, name)
		delete(want.Addons, name)
	}
	for _, name := range []string{"kubeadm", "kube-proxy"} {
		c.Addons[name], want.Addons[name] = model.Valid(service.AsFound), model.Valid(service.AsFound)
	}
	c.Addons["cluster"], c.Addons["rbac"] = model.NotInstalled(), model.NotInstalled()
	if old := c.Published.KubeadmConfig.Or(""); old != "" { // it keeps working alongside a new one
		want.Published.Former = model.SetOf(old)
	}
	c.Origins, want.Origins = model.AllOf(model.FoundPods), model.AllOf(model.FoundPods)
	return c, want
}
