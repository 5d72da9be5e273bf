package goal

import (
	"slices"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// apiRoute returns the nodes' desired route to the API servers, which depends on the kind of load balancer.
func apiRoute(in component.Inputs) model.Route {
	switch in.Spec.LoadBalancer.Kind {
	case spec.NoBalancer:
		return model.Route{Kind: model.FixedServer, Backends: set(in.APIServers[:1])}
	case spec.HAProxyBalancer:
		return model.Route{Kind: model.SharedAddress}
	case spec.ExternalBalancer:
		return model.Route{Kind: model.SharedBalancer, Backends: set(in.APIServers)}
	}
	return model.Route{Kind: model.LocalBalancer}
}

// skipKubeletVersions lets kubelets skip an intermediate version if the version skew policy allows them with the following one too, so that
// their pods are evicted less often. Kubernetes supports that only for a node that is drained.
func (g *Goal) skipKubeletVersions() {
	next := release.Minor(g.Artifacts.Following)
	if next <= release.Minor(g.Artifacts.Versions.Kubernetes) || !g.File.Spec.Upgrade.Drains() {
		return
	}
	for _, id := range g.Want.IDs() {
		if g.Want.PodsCanMove(id) {
			g.Want.Edit(id, func(h *model.Host) { h.OldestKubelet = next - release.KubeletSkew(next) })
		}
	}
}

// want converts a host's goal to the planner's model.
func (g *Goal) want(h *Host, in component.Inputs) model.Host {
	m := model.Host{
		Roles: g.roles(h.Node), Address: h.Node.Address, PodCIDR: h.Node.PodCIDR, Pinned: h.pinned, KeepsPods: !g.File.Spec.Upgrade.Drains(),
		Reached: model.Is(true), Obstacle: model.Is(""), Packages: model.Is(model.Set[string]{}),
		System:   h.System.State(),
		Binaries: model.Is(g.binariesDigest(h)),
		Images:   model.Is(model.SetOf(h.Images...)),
		Keys:     model.Is(model.PublicKeys),
		Certs:    model.Valid(CertsDigest(h.Certs)),
		Agent:    installed(g.AgentFiles(h)),
		Recorder: installed(g.RecorderFiles(h)),
		BackupTo: g.backupTo(h),
	}
	var spares model.Set[string]
	for _, f := range h.Spares {
		spares = spares.With(g.Artifacts.Versions.Of(f.Name))
	}
	m.Spares, m.ImageSource, m.InterimCerts = spares.String(), h.imageSource, h.interimCerts
	if len(h.Certs) == 0 {
		m.Certs = model.NotInstalled()
	}
	if h.Node.ControlPlane {
		m.Keys, m.ServesName = model.Is(model.SharedKeys), model.Is(true)
		m.EtcdVia, m.Ready = model.Is(model.Route{Kind: model.EachDirectly, Backends: set(in.EtcdMembers)}), model.Is(true)
		if h.Inputs.Pods[model.Etcd] { // with kubeadm, an API server uses only its local member
			m.EtcdVia = model.Is(model.Route{Kind: model.EachDirectly, Backends: set([]topology.Node{h.Node})})
		}
	}
	if h.Node.Etcd {
		m.Etcd = model.EtcdState{Data: model.Is(true), Bootstrapped: model.Is(true), Member: model.Is(model.Voter), Healthy: model.Is(true)}
	}
	if h.Node.LoadBalancer {
		m.Backends, m.EtcdBackends = model.Is(model.HostSet{}), model.Is(model.HostSet{})
		if h.Services[model.HAProxy] != nil || h.Services[model.Balancer] != nil {
			m.Backends = model.Is(set(in.APIServers))
		}
	}
	m.VIPHeld, m.Router = model.Is(h.Inputs.Holds()), model.Is(h.Inputs.Holds() && h.Services[model.Balancer] != nil)
	if m.Roles.Node() {
		m.Backends, m.EtcdBackends = model.Is(set(in.APIServers)), model.Is(model.HostSet{})
		by := apiRoute(in)
		if m.Via = model.Is(by); by.Kind != model.LocalBalancer {
			m.Backends = model.Is(model.HostSet{})
		}
		if in.EtcdBalanced() && h.Node.ControlPlane {
			m.EtcdVia, m.EtcdBackends = model.Is(model.Route{Kind: model.LocalBalancer}), model.Is(set(in.EtcdMembers))
		}
		if h.Node.ControlPlane {
			m.Via = model.Is(model.Route{Kind: model.OwnServer})
		}
		m.Node = model.NodeState{Registered: model.Is(true), Configured: model.Is(true), Drained: model.Is(false), Obsolete: g.obsoleteMaster(h)}
		if g.Bridged() {
			m.Node.Ready = model.Is(true)
		}
	}
	g.endpoint(&m, h)
	for v, s := range h.Services {
		if s != nil {
			m.Components[v] = model.ComponentState{Disk: model.Is(s.Disk()), Running: model.Is(s.Stamp()), Version: s.Version,
				Pod: h.Inputs.Pods[v]}
		}
	}
	return m
}

func (g *Goal) roles(n topology.Node) (r model.Role) {
	for _, one := range []struct {
		has  bool
		role model.Role
	}{{n.ControlPlane, model.ControlPlane}, {n.Worker, model.Worker}, {n.Etcd, model.EtcdHost}, {n.LoadBalancer, model.LoadBalancerHost},
		{!g.File.Runs(n.Name, model.Kubelet), model.NoNode}} {
		if one.has {
			r |= one.role
		}
	}
	return r
}

func set(nodes []topology.Node) model.HostSet {
	return model.SetOf(lists.Map(nodes, func(n topology.Node) model.HostID { return model.HostID(n.Name) })...)
}

// CertsDigest returns the digest by which a host's certificates are compared.
func CertsDigest(certs []pki.Cert) string {
	m := map[string]string{}
	for _, c := range certs {
		if !c.OnlyEnd || len(c.IPs) > 0 { // the others come from the inventory, which may change while a step runs
			m[c.Path] = c.Spec()
		}
	}
	return service.DiskDigest(m)
}

// WantsVersion reports whether the goal determines the version of a component on any control plane node or etcd host.
func (g *Goal) WantsVersion(v model.Component) bool {
	return slices.ContainsFunc(g.Want.Critical(), func(id model.HostID) bool { return g.Want.Hosts[id].Components[v].Version != "" })
}
