package steptest

import (
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/util/lists"
)

// Want returns the goal for the named control plane nodes and workers.
func Want(cps, workers string) model.Cluster {
	c := model.New("t")
	set := strings.ReplaceAll(cps, " ", ",")
	controlPlane := Hosts(cps)
	put := func(name string, roles model.Role) {
		h := model.Host{Roles: roles, Reached: model.Is(true), Obstacle: model.Is(""), Packages: model.Is(model.Set[string]{}),
			System: model.Valid("sys-" + set), Binaries: model.Is("bin"), Images: model.Is(model.SetOf("img")), Keys: model.Is(model.PublicKeys),
			Certs: model.Valid("certs"), Via: model.Is(model.Route{Kind: model.LocalBalancer}), Backends: model.Is(controlPlane),
			EtcdBackends: model.Is(model.HostSet{}), NameResolvesTo: model.Is(model.LocalBalancer),
			Node: model.NodeState{Registered: model.Is(true), Ready: model.Is(true), Configured: model.Is(true), Drained: model.Is(false)}}
		services := []model.Component{model.Containerd, model.Nginx, model.PodNetwork, model.Kubelet, model.KubeProxy}
		if roles.Has(model.ControlPlane) {
			services = append(services, model.Etcd, model.APIServer, model.ControllerManager, model.Scheduler)
			h.Keys, h.Ready, h.Via = model.Is(model.SharedKeys), model.Is(true), model.Is(model.Route{Kind: model.OwnServer})
			h.ServesName = model.Is(true)
			h.EtcdVia = model.Is(model.Route{Kind: model.EachDirectly, Backends: controlPlane})
			h.Etcd = model.EtcdState{Data: model.Is(true), Bootstrapped: model.Is(true), Member: model.Is(model.Voter), Healthy: model.Is(true)}
			h.Certs = model.Valid("certs-" + set)
		}
		for _, v := range services {
			d := v.String()
			switch v {
			case model.APIServer, model.Nginx:
				d += "-" + set
			}
			h.Components[v] = model.ComponentState{Disk: model.Is(d), Running: model.Is(d)}
		}
		h.Components[model.Etcd].Disk = model.Is(h.Components[model.Etcd].Disk.Or("") + "-" + set)
		if !roles.Has(model.ControlPlane) {
			h.Components[model.Etcd] = model.ComponentState{}
		}
		c.Put(model.HostID(name), h)
	}
	for _, n := range strings.Fields(cps) {
		put(n, model.ControlPlane|model.EtcdHost)
	}
	for _, n := range strings.Fields(workers) {
		put(n, model.Worker)
	}
	c.CAsCreated = model.Is(true)
	for _, a := range []string{"rbac", "coredns", "cluster"} {
		c.Addons[a] = model.Valid(a + "-" + set)
	}
	c.Addons["metrics-server"] = model.NotInstalled() // disabled
	return c
}

// Hosts parses a space-separated list of names into a set.
func Hosts(names string) model.HostSet {
	return model.SetOf(lists.Map(strings.Fields(names), func(n string) model.HostID { return model.HostID(n) })...)
}

// Bare returns a machine with nothing installed.
func Bare(roles model.Role) model.Host {
	h := model.Host{Roles: roles, Reached: model.Is(true), Obstacle: model.Is(""), Packages: model.Is(model.SetOf("nginx")),
		System: model.NotInstalled(), Binaries: model.Is(""), Images: model.Is(model.Set[string]{}), Keys: model.Is(model.NoKeys),
		Certs: model.NotInstalled(),
		Etcd:  model.EtcdState{Data: model.Is(false), Bootstrapped: model.Is(false), Member: model.Is(model.NoMember), Healthy: model.Is(false)},
		Ready: model.Is(false), Via: model.Is(model.Route{}), EtcdVia: model.Is(model.Route{}), Backends: model.Is(model.HostSet{}),
		EtcdBackends: model.Is(model.HostSet{}), ServesName: model.Is(false), AdminServer: model.Is(""), ProxyServer: model.Is(""),
		KubeletServer: model.Is(""),
		VIPHeld:       model.Is(false), Router: model.Is(false), EndpointUp: model.Is(false), NameResolvesTo: model.Is(model.NoRoute),
		Node: model.NodeState{Registered: model.Is(false), Ready: model.Is(false), Configured: model.Is(false), Drained: model.Is(false)}}
	for v := range h.Components {
		h.Components[v] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
	}
	return h
}

// Fresh returns have, with a bare host for each host in want that it lacks. Hosts that are not in want become departed.
func Fresh(want, have model.Cluster) model.Cluster {
	c := have.Clone()
	for id, w := range want.Hosts {
		if _, there := c.Hosts[id]; !there {
			c.Put(id, Bare(w.Roles))
		}
		c.Edit(id, func(h *model.Host) { h.Roles = w.Roles })
	}
	for id := range c.Hosts {
		if _, wanted := want.Hosts[id]; !wanted {
			c.Edit(id, func(h *model.Host) { h.Roles, h.Departed = 0, model.Is(true) })
		}
	}
	return c
}

// Nothing returns the state before a cluster exists.
func Nothing() model.Cluster {
	c := model.New("t")
	c.CAsCreated = model.Is(false)
	for _, a := range []string{"rbac", "coredns", "cluster", "metrics-server"} {
		c.Addons[a] = model.NotInstalled()
	}
	c.Published = model.Published{ClusterInfo: model.Is(""), KubeProxy: model.Is(""), KubeadmConfig: model.Is("")}
	return c
}

// Made returns a cluster as the plan that creates it leaves it.
func Made(cps, workers string) model.Cluster {
	w := Want(cps, workers)
	p := plan.Make(Fresh(w, Nothing()), w, step.Rules())
	return p.Last()
}

// MoveEtcd moves the member of a control plane node to a host of its own.
func MoveEtcd(file *model.Cluster, from, to model.HostID) {
	cp := file.Hosts[from]
	h := model.Host{Roles: model.EtcdHost, Reached: cp.Reached, Obstacle: cp.Obstacle, Packages: cp.Packages, System: cp.System,
		Binaries: cp.Binaries, Images: model.Is(model.Set[string]{}), Keys: model.Is(model.PublicKeys), Certs: cp.Certs, Etcd: cp.Etcd}
	h.Components[model.Etcd] = cp.Components[model.Etcd]
	cp.Roles, cp.Etcd, cp.Components[model.Etcd] = model.ControlPlane, model.EtcdState{}, model.ComponentState{}
	cp.EtcdVia = model.Is(model.Route{Kind: model.EachDirectly, Backends: model.SetOf(to)})
	file.Put(from, cp)
	file.Put(to, h)
}
