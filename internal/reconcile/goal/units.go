package goal

import (
	"cmp"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// clonedHost completes a host that joins a cluster of hand-written units. Binaries, images and certificates are cloned.
func (g *Goal) clonedHost(h *Host, seen HostTraits) {
	h.Joins, h.CopiedList = true, g.Layout.Own.Brought
	g.unitsHost(h, seen)
}

func (g *Goal) unitsHost(h *Host, seen HostTraits) {
	h.Binaries, h.NoBinaries, h.Certs = nil, service.AsFound, endOnly(g.File.Spec.Adopted.Certificates)
	g.foundVersions(h, seen)
}

// handmadeHost completes an adopted host with hand-written units. A control plane node gets the names of the nodes that join,
// because an API server connects to a kubelet by name. After a restore it gets all names: its own hosts file may have been lost.
func (g *Goal) handmadeHost(h *Host, seen HostTraits) {
	g.unitsHost(h, seen)
	h.System, h.needs, h.Joins = System{}, nil, false
	nodes := lists.Where(h.Inputs.Nodes, func(n topology.Node) bool {
		return (g.restored || !g.File.IsFound(n.Name)) && g.File.Runs(n.Name, model.Kubelet)
	})
	if h.Node.ControlPlane && len(nodes) > 0 {
		h.System.HostsBlock = topology.HostsBlock("", "", nodes)
	}
}

// upgradeArtifacts returns the binaries that replace those of hand-written units in an upgrade.
func upgradeArtifacts(file *spec.Cluster) artifact.Needed {
	n := artifact.Needed{Binaries: []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "kubectl"}}
	if !file.Spec.LeavesEtcd() {
		n.Binaries = append(n.Binaries, EtcdPrograms...)
	}
	return n
}

// withEtcdUnit adapts a host to an adopted etcd unit, whose binaries and certificates are cloned along with it. It keeps its version
// until the file names one.
func (g *Goal) withEtcdUnit(h *Host, seen HostTraits) {
	h.Joins = h.Node.Etcd && seen.NewMember
	maps.DeleteFunc(h.Binaries, func(_ string, f artifact.File) bool { return slices.Contains(EtcdPrograms, f.Name) })
	h.Certs = slices.DeleteFunc(h.Certs, func(c pki.Cert) bool { return c.Name == pki.EtcdServer || c.Name == pki.EtcdPeer })
	for i, c := range h.Certs {
		h.Certs[i].KeepOwner = c.Path == g.Layout.PKI.EtcdClient.Cert // the unit may use it as its own
	}
	h.Certs = append(h.Certs, g.memberCerts(h)...)
	if s := h.Services[model.Etcd]; s != nil && !g.File.Spec.LeavesEtcd() {
		s.Version = g.Artifacts.Versions.Etcd
		h.addSpares(EtcdPrograms)
	}
}

// clonedRoute completes the goal of a cloned host, whose nginx does not proxy etcd.
func (*Goal) clonedRoute(_ *Host, _ model.Host, want *model.Host) {
	want.EtcdBackends = model.Is(model.HostSet{})
}

// keepHandmade completes the goal of a host whose units were written by hand: it keeps its keys and its route.
func (*Goal) keepHandmade(_ *Host, is model.Host, want *model.Host) {
	if is.Keys.Known() {
		want.Keys = is.Keys
	}
	if leads(is.Via) || want.Roles.Has(model.NoNode) {
		want.Via = is.Via
	}
	want.EtcdBackends = is.EtcdBackends
}

// keepEtcdServers sets the members of an adopted etcd unit that a host's API server should use. Its existing list loses the hosts that
// leave, and gains those that join.
func (g *Goal) keepEtcdServers(h *Host, is model.Host, want *model.Host, have model.Cluster) {
	id := model.HostID(h.Node.Name)
	r, known := is.EtcdVia.Get()
	listed := known && r.Kind == model.EachDirectly
	switch {
	case h.Node.Etcd && g.apart(have) && (listed && r.Backends == model.SetOf(id) || !listed && h.Node.ControlPlane && !h.Origin.Found()):
		r.Backends = model.SetOf(id)
	case !listed:
		return
	case !is.Etcd.Superseded.IsEmpty(): // after a recovery, an unreachable host may return with old data
		r.Backends = set(g.Base.EtcdMembers)
	default:
		if r.Backends = g.staying(r.Backends, have); r.Backends.IsEmpty() && h.Node.Etcd {
			r.Backends = model.SetOf(id)
		} else if r.Backends.IsEmpty() {
			r.Backends = set(g.members)
		}
		r.Backends = r.Backends.With(g.joining(g.members)...)
	}
	want.EtcdVia = model.Is(model.Route{Kind: model.EachDirectly, Backends: r.Backends})
}

// EditsProxy reports whether the host has an adopted proxy, whose list of API servers is edited.
func (h *Host) EditsProxy() bool {
	return h.Services[model.Nginx] != nil && h.Services[model.Nginx].Untouched
}

// keepProxy does the same for the API servers behind an adopted proxy.
func (g *Goal) keepProxy(h *Host, is model.Host, want *model.Host, have model.Cluster) {
	if !h.EditsProxy() {
		return
	}
	if behind, known := is.Backends.Get(); known && is.Runs(model.Nginx) {
		if stay := g.staying(behind, have).With(g.joining(g.masters)...); !stay.IsEmpty() {
			want.Backends = model.Is(stay)
		}
	} else if !h.Origin.Found() || g.restored && is.Components[model.Nginx].Disk.Is("") { // or it was reinstalled
		want.Backends = model.Is(set(g.masters))
	}
}

// EtcdEndpoints returns a list of client URLs without the members that leave, with those that join, and with new addresses.
func (g *Goal) EtcdEndpoints(urls []string, leaves func(url string) bool) []string {
	out := slices.DeleteFunc(lists.Map(urls, g.Readdressed), leaves)
	add := g.joining(g.members)
	if len(out) == 0 {
		add = set(g.members).List()
	}
	for _, id := range lists.Without(add, g.waiting) {
		out = lists.Add(out, g.Layout.Etcd.ClientURL(g.Hosts[id].Node.Address))
	}
	return out
}

// Initial returns the members that --initial-cluster should list on a host, given those that it lists now. A member that lost its data
// and still listed only itself would start an empty cluster.
func (g *Goal) Initial(id model.HostID, names model.HostSet, have model.Cluster) model.HostSet {
	stay := g.staying(names, have)
	h := g.Hosts[id]
	if h == nil {
		return stay
	}
	// A member that joins starts with exactly the members that exist, and learns of later ones once they vote.
	return stay.With(lists.Where(g.joining(g.members), func(other model.HostID) bool {
		return !h.Joins || have.Hosts[other].Etcd.Member.Is(model.Voter)
	})...)
}

// apart reports whether there are several API servers, and they use only their local etcd members.
func (g *Goal) apart(have model.Cluster) bool {
	alone, planes := false, 0
	for id, h := range g.Hosts {
		if !h.Origin.Found() || !h.Node.ControlPlane {
			continue
		}
		planes++
		uses := have.Hosts[id].EtcdServers()
		if g.Layout.PKI.EtcdUnit && !uses.Without(model.SetOf(id)).IsEmpty() { // such as several API servers on a single member
			return false
		}
		alone = alone || uses == model.SetOf(id)
	}
	return alone && planes > 1
}

// joining returns the nodes that quorate adds to the adopted ones.
func (g *Goal) joining(nodes []topology.Node) []model.HostID {
	return lists.Where(set(nodes).List(), func(id model.HostID) bool { return g.Hosts[id].Joins })
}

// staying returns the set without the hosts that are being removed. Unknown hosts stay, since quorate cannot tell why the adopted
// configuration lists them. A previous address is replaced by the host that had it.
func (g *Goal) staying(set model.HostSet, have model.Cluster) model.HostSet {
	ids := lists.Map(set.List(), func(id model.HostID) model.HostID { return cmp.Or(g.MovedFrom(string(id)), id) })
	return model.SetOf(slices.DeleteFunc(ids, func(id model.HostID) bool {
		h, seen := have.Hosts[id]
		return g.Departs(id, seen && !h.Unlisted)
	})...)
}

// Departs reports whether a host is or was part of the cluster, but is not in the file: it was observed, it was adopted, or its address
// was lost before a restore.
func (g *Goal) Departs(id model.HostID, seen bool) bool {
	return g.Hosts[id] == nil && (seen || g.IsLost(string(id)) || g.File != nil && g.File.IsFound(string(id)))
}
