package goal

import (
	"cmp"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/lists"
)

// unitSpares returns the binaries that replace those of hand-written units in an upgrade.
func unitSpares(file *spec.Cluster) []string {
	kubernetes := []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "kubectl"}
	return append(kubernetes, etcdSpares(file)...)
}

// clonedHost is a host that joins a cluster of hand-written units. Binaries, images and certificates are cloned.
type clonedHost struct{}

func (clonedHost) prepare(*Goal, *Host, HostTraits) {}

// route has the host's nginx proxy all API servers, but not etcd. The kubelet's route is whichever its cloned kubeconfig leads to.
func (clonedHost) route(g *Goal, h *Host, is model.Host, want *model.Host) {
	want.AnyRoute = true
	if hasRoute(is.Via) {
		want.Via = is.Via
	}

	if h.Services[model.Nginx] != nil {
		want.Backends = model.Is(set(g.controlPlanes))
	}
	want.EtcdBackends = model.Is(model.HostSet{})
}

func (clonedHost) complete(g *Goal, h *Host, seen HostTraits) {
	h.Joins, h.CopiedList = true, g.Layout.Own.Brought
	g.unitsHost(h, seen)
}

func (g *Goal) unitsHost(h *Host, seen HostTraits) {
	keys := map[string]string{}
	maps.Copy(keys, seen.Renewable)
	maps.Copy(keys, g.File.Spec.Adopted.Certificates)
	h.Certs = expiryOnly(keys)

	h.Binaries, h.NoBinaries = nil, service.AsFound
	g.wantAdoptedVersions(h, seen)
}

// handmadeHost is an adopted host with hand-written units.
type handmadeHost struct{}

func (handmadeHost) prepare(g *Goal, h *Host, _ HostTraits) { g.keepComponents(h) }

// route keeps the host's keys and its routes.
func (handmadeHost) route(_ *Goal, _ *Host, is model.Host, want *model.Host) {
	keepEtcdRoute(is, want)
	want.AnyRoute = true
	if is.Keys.Known() && !is.BecomesWorker {
		want.Keys = is.Keys
	}
	if hasRoute(is.Via) || want.Roles.Has(model.NoNode) {
		want.Via = is.Via
	}
	want.EtcdBackends = is.EtcdBackends
}

// complete gives a control plane node the names of the nodes that join, because an API server connects to a kubelet by name. After a
// restore it gets all names: its own hosts file may have been lost.
func (handmadeHost) complete(g *Goal, h *Host, seen HostTraits) {
	g.unitsHost(h, seen)
	h.System, h.needs, h.Joins = System{}, nil, false
	nodes := lists.Where(h.Inputs.Nodes, func(n topology.Node) bool {
		return (g.restored || !g.File.IsFound(n.Name)) && g.File.Runs(n.Name, model.Kubelet)
	})
	if h.Node.ControlPlane && len(nodes) > 0 {
		h.System.HostsBlock = topology.HostsBlock("", "", nodes)
	}
}

// keepProxy sets the API servers behind an adopted proxy. Its existing list loses the hosts that leave, and gains those that join.
func (g *Goal) keepProxy(h *Host, is model.Host, want *model.Host, have model.Cluster) {
	if !h.Services[model.Nginx].IsAdopted() {
		return
	}
	if behind, known := is.Backends.Get(); known && is.Runs(model.Nginx) {
		if stay := g.staying(behind, have).With(g.joining(g.controlPlanes)...); !stay.IsEmpty() {
			want.Backends = model.Is(stay)
		}
	} else if g.restored && is.Components[model.Nginx].Disk.Is("") { // it was reinstalled
		want.Backends = model.Is(set(g.controlPlanes))
	}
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
		return g.Departs(id, seen && !h.Unlisted) || g.Demotes(id, &h)
	})...)
}

// Departs reports whether a host is or was part of the cluster, but is not in the file: it was observed, it was adopted, or its address
// was lost before a restore.
func (g *Goal) Departs(id model.HostID, seen bool) bool {
	return g.Hosts[id] == nil && (seen || g.IsLost(string(id)) || g.File != nil && g.File.IsFound(string(id)))
}

// Demotes reports whether an adopted or cloned control plane node is becoming a worker or, as far as the file shows, has become one.
func (g *Goal) Demotes(id model.HostID, have *model.Host) bool {
	adoptedWithServer := g.Host(id).Origin == model.FoundUnits && g.File.Runs(string(id), model.APIServer)
	return have.BecomesWorker || (adoptedWithServer && have.Roles == model.Worker)
}
