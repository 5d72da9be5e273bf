package steptest

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
)

// Handmade converts c and its goal into an adopted cluster of hand-written units, with nginx on every host, and control plane hosts that
// are not nodes. No host has a marker file yet. c and want must use the routes Local.
func Handmade(c, want model.Cluster) (model.Cluster, model.Cluster) {
	c, want = c.Clone(), want.Clone()
	bare := map[model.HostID]bool{}
	leaves, joins, nodes := false, false, false
	for id, h := range c.Hosts {
		_, stays := want.Hosts[id]
		bare[id] = h.System.Is(model.Installed{})
		leaves = leaves || !stays && h.Runs(model.APIServer)
		joins = joins || bare[id] && h.Roles.Has(model.ControlPlane)
		nodes = nodes || bare[id] && h.Roles.Has(model.Worker)
	}
	lists := ""
	switch {
	case leaves && joins:
		lists = "it lists hosts that are leaving and is missing hosts that are joining"
	case leaves:
		lists = "it lists hosts that are leaving"
	case joins:
		lists = "it is missing hosts that are joining"
	}
	for _, id := range want.IDs() {
		want.Edit(id, func(h *model.Host) {
			switch handmade(h, true); {
			case bare[id]:
				h.System = model.Valid("sys")
			case nodes && h.Roles.Has(model.ControlPlane): // API servers connect to kubelets by name
				h.System = model.Valid("names")
			}
			h.Marked = model.Is(true)
		})
	}
	for _, id := range c.IDs() {
		c.Edit(id, func(h *model.Host) {
			if h.Marked = model.Is(false); bare[id] {
				h.Certs = model.Valid("certificates") // it has none yet, so none can expire
				if h.Roles.Has(model.ControlPlane) {
					h.Roles |= model.NoNode
				}
				return
			}
			handmade(h, false)
			h.Origin = model.FoundUnits
			if h.Roles != 0 && lists != "" {
				listed(h, lists)
			}
		})
	}
	for _, of := range []*model.Cluster{&c, &want} {
		for name := range of.Addons {
			if name != "cluster" && name != "rbac" && name != "metrics-server" {
				delete(of.Addons, name)
			}
		}
		of.Origins = model.AllOf(model.FoundUnits)
	}
	c.Addons["cluster"], c.Addons["rbac"] = model.NotInstalled(), model.NotInstalled()
	return c, want
}

// handmade converts the observed or desired state of a host to hand-written units.
func handmade(h *model.Host, wanted bool) {
	h.System, h.Binaries, h.Images = model.Valid(service.AsFound), model.Is(service.AsFound), model.Is(model.Set[string]{})
	h.Certs, h.NameResolvesTo = model.Valid("certificates"), model.Is(model.NoRoute)
	plane := h.Etcd.Member.Is(model.Voter)
	if plane {
		h.Node, h.Via = model.NodeState{}, model.Is(model.Route{})
		if h.Roles != 0 {
			h.Roles |= model.NoNode
		}
		if !wanted {
			h.Node = model.NodeState{Registered: model.Is(false), Ready: model.Is(false), Configured: model.Is(false), Drained: model.Is(false)}
		}
	}
	found := model.Is(service.AsFound)
	for v := range h.Components {
		switch is := &h.Components[v]; {
		case is.Disk.Or("") == "":
		case plane && (v == int(model.Kubelet) || v == int(model.Containerd)), v == int(model.KubeProxy), v == int(model.PodNetwork):
			*is = model.ComponentState{}
			if !wanted {
				*is = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
			}
		default:
			*is = model.ComponentState{Disk: found, Running: found}
		}
	}
}

// listed marks a host's configuration files as listing the wrong hosts.
func listed(h *model.Host, why string) {
	other := model.Is(why).Because(why)
	for _, v := range []model.Component{model.APIServer, model.Nginx, model.Etcd} {
		if is := &h.Components[v]; is.Disk.Or("") != "" {
			if is.Disk = other; v != model.Etcd {
				is.Running = other
			}
		}
	}
}
