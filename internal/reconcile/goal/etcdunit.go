package goal

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// etcdSpares returns the binaries that replace those of an adopted etcd unit. The unit keeps its own until the file names a version.
func etcdSpares(file *spec.Cluster) []string {
	if !file.Spec.Origins().Cloned(model.Etcd) || file.Spec.VersionOverrides(file.Spec.Kubernetes.Version)["etcd"] == "" {
		return nil
	}
	return EtcdBinaries
}

// keepEtcdUnit adapts a host to an adopted etcd unit, whose binaries and certificates are cloned along with it.
func (g *Goal) keepEtcdUnit(h *Host, seen HostTraits) {
	h.Joins = h.Node.Etcd && seen.NewMember
	maps.DeleteFunc(h.Binaries, func(_ string, f artifact.File) bool { return slices.Contains(EtcdBinaries, f.Name) })
	h.Certs = slices.DeleteFunc(h.Certs, func(c pki.Cert) bool { return c.Name == pki.EtcdServer || c.Name == pki.EtcdPeer })
	for i, c := range h.Certs {
		h.Certs[i].KeepOwner = c.Path == g.Layout.PKI.EtcdClient.Cert // the unit may use it as its own
	}
	h.Certs = append(h.Certs, g.memberCerts(h)...)
	if s, spares := h.Services[model.Etcd], etcdSpares(g.File); s != nil && len(spares) > 0 {
		s.Version = g.Artifacts.Versions.Etcd
		h.addSpares(spares)
	}
}

// usesLocalMembers reports whether the cluster's API servers use only their local etcd members, as one of several adopted ones does. With
// kubeadm, none may use another host's member either, because several may share one.
func (g *Goal) usesLocalMembers(have model.Cluster) bool {
	var alone, remote bool
	planes := 0
	for _, n := range g.controlPlanes {
		if id := model.HostID(n.Name); g.Hosts[id].Origin.Found() {
			uses := have.Hosts[id].EtcdServers()
			planes, alone, remote = planes+1, alone || uses == model.SetOf(id), remote || !uses.Without(model.SetOf(id)).IsEmpty()
		}
	}
	return alone && planes > 1 && !(remote && g.Layout.Origins.Kubeadm())
}

// keepEtcdServers sets the members that a host's API server should use. Its existing list loses the hosts that leave, and gains those that
// join.
func (g *Goal) keepEtcdServers(h *Host, is model.Host, want *model.Host, have model.Cluster) {
	localOnly := g.usesLocalMembers(have)
	id := model.HostID(h.Node.Name)
	r, known := is.EtcdVia.Get()
	listed := known && r.Kind == model.EachDirectly
	switch {
	case h.Node.Etcd && localOnly && (listed && r.Backends == model.SetOf(id) || !listed && h.Node.ControlPlane && !h.Origin.Found()):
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
	member := have.Hosts[id].Etcd.Member
	joins := h.Joins || member.Is(model.Unstarted) || member.Is(model.Learner) // an adopted one may have lost its data
	return stay.With(lists.Where(g.joining(g.members), func(other model.HostID) bool {
		return !joins || have.Hosts[other].Etcd.Member.Is(model.Voter)
	})...)
}
