package goal

import (
	"net"
	"slices"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
)

// An adopted host keeps its binaries, settings, container runtime and kubelet: their current state is the desired state. For its static
// pods, only the flags in the cluster file are compared, and its certificates are desired with their current contents. The plan for an
// adopted cluster is therefore empty until the file changes, yet stopped services and expired certificates still show up.

// keepComponents keeps an adopted host's components, except for static pods. Load balancers and the pod network are managed by quorate if
// the file requests them.
func (g *Goal) keepComponents(h *Host) {
	for v := range model.NumComponents {
		if !h.Inputs.Pods[v] && !slices.Contains(model.LocalLBs, v) && v != model.PodNetwork {
			g.keep(h, v)
		}
	}
}

// keepEtcdRoute keeps an adopted API server's route to etcd.
func keepEtcdRoute(is model.Host, want *model.Host) {
	if hasRoute(is.EtcdVia) {
		want.EtcdVia = is.EtcdVia
	}
}

// keep makes the existing configuration of a component the desired one, if the host runs it.
func (g *Goal) keep(h *Host, v model.Component) {
	if g.runs(h, v) {
		h.Services[v] = &service.Service{Name: h.Inputs.Layout.Unit(v), Kind: service.Adopted{}}
		h.unrendered[v] = true
	}
}

// State returns the value by which a host's settings are compared. Without a block in the hosts file, quorate manages no settings.
func (s System) State() model.Known[model.Installed] {
	if s.HostsBlock == "" {
		return model.Valid(service.AsFound)
	}
	return model.Valid(s.Digest())
}

func hostOf(endpoint string) string {
	host, _, _ := net.SplitHostPort(endpoint)
	return host
}

// KeepObserved completes the goal with observed facts that quorate does not manage: the routes of adopted hosts and of those behind an
// external load balancer, and which ConfigMaps exist. It changes only Want.
func (g *Goal) KeepObserved(have model.Cluster) {
	if g.File.Spec.LoadBalancer.Kind == spec.ExternalBalancer {
		g.keepExternalRoutes(have)
	}
	if g.Layout.Origins.Adopted() {
		g.keepAdoptedRoutes(have)
	}
}

func (g *Goal) keepAdoptedRoutes(have model.Cluster) {
	for id, h := range g.Hosts {
		is, seen := have.Hosts[id]
		if !seen {
			continue
		}
		g.Want.Edit(id, func(want *model.Host) {
			g.hostOriginOf(h).route(g, h, is, want)
			if g.Layout.Origins.Cloned(model.Etcd) {
				g.keepEtcdServers(h, is, want, have)
			}
			g.keepProxy(h, is, want, have)
			if is.BecomesWorker && want.Via.Is(model.Route{Kind: model.OwnServer}) {
				want.Via = model.Is(apiRoute(g.Base))
			}
		})
	}
	for _, doc := range []struct{ want, is *model.Known[string] }{{&g.Want.Published.ClusterInfo, &have.Published.ClusterInfo},
		{&g.Want.Published.KubeProxy, &have.Published.KubeProxy}} {
		if doc.is.Is("") { // the cluster does not use this ConfigMap
			*doc.want = model.Unknown[string]("the cluster has none")
		}
	}
}

// wantMarkers requires the marker file on every host of an adopted cluster.
func (g *Goal) wantMarkers() {
	for id := range g.Hosts {
		g.Want.Edit(id, func(want *model.Host) { want.Marked = model.Is(true) })
	}
}

// keepExternalRoutes preserves the observed routes through an external load balancer. Whether they use a name, an address or a single
// server is up to the operator.
func (g *Goal) keepExternalRoutes(have model.Cluster) {
	for id := range g.Hosts {
		is := have.Hosts[id].Via.Or(model.Route{})
		if is.Kind == model.SharedBalancer || is.Kind == model.FixedServer {
			g.Want.Edit(id, func(want *model.Host) {
				if want.Via.Or(model.Route{}).Kind == model.SharedBalancer {
					want.Via = model.Is(is)
				}
			})
		}
	}
}

// hasRoute reports whether a route was observed.
func hasRoute(w model.Known[model.Route]) bool { return w.Or(model.Route{}) != (model.Route{}) }
