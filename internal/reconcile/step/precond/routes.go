package precond

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// RestartsRouter reports whether quorate-lb must restart to gain or lose the virtual IP: a process gets the capabilities for
// VRRP only when it starts.
func RestartsRouter(have, want *model.Host) bool {
	return have.Runs(model.Balancer) && have.Router.Known() && have.Router.Is(true) != want.Router.Is(true)
}

// HandsOver is the precondition for stopping the process that holds the virtual IP on a host: another host can take it over, and no node
// depends on it.
func (o Host) HandsOver(c model.Cluster) error { return cmp.Or(VIPUnused(c), o.AnotherCarries(c)) }

func (o Host) AnotherCarries(c model.Cluster) error {
	others := false
	for _, id := range c.Critical() {
		switch h := c.Hosts[id]; {
		case id == o.ID || !h.Up() || !h.Roles.Has(model.LoadBalancerHost):
		case h.CarriesVIP():
			return nil
		default:
			others = true
		}
	}
	if others {
		return errors.New("no other load balancer can take over the virtual IP yet")
	}
	return nil
}

// EndpointWorks is the precondition for pointing clients to the endpoint: it works from this host, and every API server behind it has a
// certificate for its name.
func (o Host) EndpointWorks(c model.Cluster) error {
	h, serving := c.Hosts[o.ID], c.Serving()
	if o.Want.NameResolvesTo.Or(model.NoRoute) != model.NoRoute && (!model.Same(h.NameResolvesTo, o.Want.NameResolvesTo) ||
		c.Origins.Adopted() && !model.Same(h.System, o.Want.System)) { // the entry may be for a different name
		return errors.New("its hosts file does not resolve the endpoint's name to the load balancer yet")
	}
	if !WantsLocalLB(o.Want) {
		if by := (model.Route{Kind: model.SharedAddress}); o.Want.NameResolvesTo.Is(by.Kind) && !c.Reaches(o.ID, by) {
			return errors.New("no load balancer has a responding API server yet")
		}
		return NamesServed(c, model.SetOf(serving...), serving)
	}
	backends := h.Backends.Or(model.HostSet{})
	if !h.HasLocalLB() || !backends.Any(serving) {
		return errors.New("its node-local load balancer, which the endpoint resolves to, has no responding API server yet")
	}
	return NamesServed(c, backends, serving)
}

// NamesServed requires that the serving backends have a certificate for the endpoint's name, since clients reject any other.
func NamesServed(c model.Cluster, backends model.HostSet, serving []model.HostID) error {
	for _, id := range serving {
		if h := c.Hosts[id]; backends.Has(id) && h.ServesName.Is(false) {
			return NotYet(c, id, fmt.Sprintf("the API server on %s does not present a certificate for the endpoint yet", id))
		}
	}
	return nil
}

// LeavesServer reports whether clients still use a single API server directly: for a worker its own kubelet, and for a critical host any
// kubelet.
func LeavesServer(c model.Cluster, id model.HostID) bool {
	fixed := func(id model.HostID) bool { h := c.Hosts[id]; return h.Via.Or(model.Route{}).Kind == model.FixedServer }
	if !c.IsCritical(id) {
		return fixed(id)
	}
	return slices.ContainsFunc(c.IDs(), fixed)
}

// WantsLocalLB reports whether a host should have a node-local load balancer.
func WantsLocalLB(want *model.Host) bool {
	return slices.ContainsFunc(model.LocalLBs, func(v model.Component) bool { return want.Components[v].Disk.Or("") != "" })
}

// ReachesEtcd reports whether the route to etcd must stay as it is: quorate-lb is not retired yet, or the API server still uses the load
// balancer although it should connect to etcd directly.
func ReachesEtcd(have, want *model.Host) bool {
	through := model.Route{Kind: model.LocalBalancer}
	return have.Runs(model.Balancer) || have.EtcdVia.Is(through) && !want.EtcdVia.Is(through)
}

// HasCA requires the cluster's CA certificate, with which a load balancer verifies the API servers.
func HasCA(h model.Host) error {
	if h.Keys.Or(model.NoKeys) == model.NoKeys || !h.Keys.Known() {
		return errors.New("it does not have the cluster's CA certificate yet")
	}
	return nil
}

// OutsideReady is the precondition of steps that use an external load balancer.
func (o Host) OutsideReady(h *model.Host) error {
	if o.Want.EndpointUp.Is(true) && !h.EndpointUp.Is(true) {
		return errors.New("the endpoint's external load balancer does not route from there to an API server yet")
	}
	return nil
}

// LeavesOurs reports whether a node is to switch from one of quorate's load balancers to an external one.
func (o Host) LeavesOurs(h *model.Host) bool { return o.Want.EndpointUp.Is(true) && usesOurs(h) }

func usesOurs(h *model.Host) bool {
	return h.NameResolvesTo.Or(model.NoRoute) != model.NoRoute && (h.Runs(model.Kubelet) || h.Node.Registered.Is(true))
}

// BegunLeaving reports whether some nodes have already switched to the external load balancer. Continuing is then better than stopping
// halfway.
func BegunLeaving(c model.Cluster) bool {
	return slices.ContainsFunc(c.IDs(), func(id model.HostID) bool {
		h := c.Hosts[id]
		return h.Roles.Node() && h.Runs(model.Kubelet) && h.NameResolvesTo.Is(model.NoRoute)
	})
}

// ExternalWorks is the precondition for switching the endpoint's name from quorate's load balancers to an external one. No node switches
// until every reachable node can reach an API server through it. If one cannot, the whole plan is blocked.
func (o Host) ExternalWorks(c model.Cluster) error {
	h := c.Hosts[o.ID]
	switch refusal := feature.SwitchToExternal.Problem(model.AllOf(h.Origin)); {
	case !o.LeavesOurs(&h):
		return nil
	case refusal.Exists():
		return plan.OperatorError{Err: refusal}
	case len(c.Serving()) == 0:
		return NoAPI(c, " to test the endpoint's new route with")
	case BegunLeaving(c):
		return o.OutsideReady(&h)
	}
	var lack []string
	waits := false
	for _, id := range c.IDs() {
		n := c.Hosts[id]
		switch {
		case !n.Up() || n.LeftOut != "" || !n.Roles.Node() || !usesOurs(&n):
		case n.EndpointUp.Is(false):
			lack = append(lack, string(id)+" (the endpoint "+n.EndpointUp.Why()+")")
		default:
			waits = waits || !n.EndpointUp.Known()
		}
	}
	switch n := len(lack); {
	case n > 3:
		lack = append(lack[:2], fmt.Sprintf("%d more (see quorate status)", n-2))
	case n == 0 && waits:
		return errors.New("not every node has been verified to reach an API server through the endpoint without quorate's load balancers")
	case n == 0:
		return nil
	}
	return plan.OperatorError{Err: model.Problemf("the endpoint's name must bypass quorate's load balancers, but without them no API "+
		"server is reachable from %s. Set up the name and the external load balancer (quorate status lists the requirements), "+
		"or restore loadBalancer.kind, then apply again; nothing will be changed until then", strings.Join(lack, ", "))}
}

// Repoints reports whether the endpoint's name is to move to or from the node-local load balancer, on a node that uses the name. The
// hosts file then changes last, once the new route works. Clients of one fixed server do not use the name yet.
func (o Host) Repoints(c model.Cluster, h *model.Host) bool {
	return h.Runs(model.Kubelet) && h.System.Known() && h.System.Or(model.Installed{}).Digest != "" &&
		!model.Same(h.System, o.Want.System) && (WantsLocalLB(o.Want) != h.HasLocalLB() || o.LeavesOurs(h)) && !LeavesServer(c, o.ID)
}

// Follows reports whether the kubelet reaches the API through the endpoint's name, as desired, and so resolves it on every connection.
func Follows(h, want *model.Host) bool {
	is, wanted := h.Components[model.Kubelet], want.Components[model.Kubelet]
	byName := func(w model.Known[model.Route]) bool {
		by, known := w.Get()
		return known && (by.Kind == model.LocalBalancer || by.Kind == model.SharedAddress || by.Kind == model.SharedBalancer)
	}
	return h.Runs(model.Kubelet) && model.Same(is.Running, wanted.Running) && byName(h.Via) && byName(want.Via) &&
		!model.Differs(h.KubeletServer, want.KubeletServer)
}

// NameReady requires that an API server is reachable at the new target of the endpoint's name. Open connections keep their old route.
// While no API server responds, which may be temporary, this cannot be verified.
func (o Host) NameReady(c model.Cluster) error {
	h := c.Hosts[o.ID]
	toLocalLB := WantsLocalLB(o.Want) && o.Repoints(c, &h)
	fromLocalLB := !WantsLocalLB(o.Want) && h.HasLocalLB()
	toShared := o.Want.NameResolvesTo.Is(model.SharedAddress) && !h.NameResolvesTo.Is(model.SharedAddress)
	switch {
	case !h.Runs(model.Kubelet) || !toLocalLB && !fromLocalLB && !toShared: // the name is not in use yet, or does not change
		return nil
	case len(c.Serving()) == 0:
		return NoAPI(c, " to test the endpoint's new route with")
	case toLocalLB:
		return errors.New("its node-local load balancer is not running yet")
	}
	route := o.Want.Via.Or(model.Route{})
	if route.Kind == model.OwnServer { // the name is for users and other clients on the host
		if !HasSharedLB(c) || o.Want.EndpointUp.Is(true) {
			return nil
		}
		route = model.Route{Kind: model.SharedAddress}
	}
	if id, runs := Anyone(c, func(h model.Host) bool { return h.Roles.Has(model.LoadBalancerHost) && h.HasLocalLB() }); runs &&
		route.Kind == model.SharedAddress {
		return fmt.Errorf("%s still runs quorate-lb instead of HAProxy", id)
	}
	if !c.Reaches(o.ID, route) {
		return fmt.Errorf("no API server is reachable over the endpoint's new route (%s)", route)
	}
	return nil
}

// HasSharedLB reports whether the cluster has dedicated load balancer hosts.
func HasSharedLB(c model.Cluster) bool {
	return slices.ContainsFunc(c.Critical(), func(id model.HostID) bool { return c.Hosts[id].Roles.Has(model.LoadBalancerHost) })
}

// LastShared is the precondition for removing HAProxy once the file has no load balancer hosts left.
func LastShared(c model.Cluster, h *model.Host) error {
	if !h.Runs(model.HAProxy) || HasSharedLB(c) {
		return nil
	}
	return VIPUnused(c)
}

// VIPUnused requires that no node reaches the API through the virtual IP any more.
func VIPUnused(c model.Cluster) error {
	for _, id := range c.IDs() {
		switch h := c.Hosts[id]; {
		case h.Roles.Node() && !h.Up():
			return NotYet(c, id, fmt.Sprintf("%s may still reach the API through the virtual IP", id))
		case h.Roles.Node() && h.Via.Is(model.Route{Kind: model.SharedAddress}):
			return fmt.Errorf("%s still reaches the API through the virtual IP", id)
		case h.Roles.Node() && h.NameResolvesTo.Is(model.SharedAddress):
			return fmt.Errorf("the endpoint's name still resolves to the virtual IP on %s", id)
		}
	}
	return nil
}

// UsesExternalLB reports whether a kubelet uses an external load balancer, as desired. Whether it does so by a name, an address or a
// single server is up to the operator.
func UsesExternalLB(is, want model.Known[model.Route]) bool {
	kind := is.Or(model.Route{}).Kind
	return want.Or(model.Route{}).Kind == model.SharedBalancer && (kind == model.SharedBalancer || kind == model.FixedServer)
}

// ForgetProxy marks kube-proxy's server as unknown when the load balancer is external.
func ForgetProxy(h, want *model.Host) {
	if !want.ProxyServer.Known() && h.ProxyServer.Or("") != "" {
		h.ProxyServer = model.Unknown[string]("the load balancer is external")
	}
}
