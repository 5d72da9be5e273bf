package precond

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
)

// RestartsRouter reports whether quorate-lb must restart to gain or lose the virtual IP: a process gets the capabilities for
// VRRP only when it starts.
func RestartsRouter(have, want *model.Host) bool {
	return have.Runs(model.Balancer) && have.Router.Known() && have.Router.Is(true) != want.Router.Is(true)
}

// HandsOver is the need of what takes the virtual address's holder on a host out of
// service: another host can hold it, and no node goes by it.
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

// EndpointWorks is the need of all that leads clients to the endpoint: it works
// on the host, and no API server behind it shows a certificate of another name.
func (o Host) EndpointWorks(c model.Cluster) error {
	h, serving := c.Hosts[o.ID], c.Serving()
	if o.Want.NameResolvesTo.Or(model.NoRoute) != model.NoRoute && (!model.Same(h.NameResolvesTo, o.Want.NameResolvesTo) ||
		c.Origins.Adopted() && !model.Same(h.System, o.Want.System)) { // another name may lead there already
		return errors.New("its hosts file does not resolve the endpoint's name to the load balancer yet")
	}
	if !WantsLocalLB(o.Want) {
		if by := (model.Route{Kind: model.SharedAddress}); o.Want.NameResolvesTo.Is(by.Kind) && !c.Reaches(o.ID, by) {
			return errors.New("no load balancer has a responding API server yet")
		}
		return NamesServed(c, model.SetOf(serving...), serving)
	}
	leads := h.Backends.Or(model.HostSet{})
	if !h.HasLocalLB() || !leads.Any(serving) {
		return errors.New("its node-local load balancer, which the endpoint resolves to, has no responding API server yet")
	}
	return NamesServed(c, leads, serving)
}

// namesServed: clients refuse a server whose certificate does not say the name by which
// they came.
func NamesServed(c model.Cluster, backends model.HostSet, serving []model.HostID) error {
	for _, id := range serving {
		if h := c.Hosts[id]; backends.Has(id) && h.ServesName.Is(false) {
			return NotYet(c, id, fmt.Sprintf("the API server on %s does not present a certificate for the endpoint yet", id))
		}
	}
	return nil
}

// LeavesServer says that clients are to leave the one API server that they use
// directly: on a worker its own kubelet, on a control plane anybody's.
func LeavesServer(c model.Cluster, id model.HostID) bool {
	fixed := func(id model.HostID) bool { h := c.Hosts[id]; return h.Via.Or(model.Route{}).Kind == model.FixedServer }
	if !c.IsCritical(id) {
		return fixed(id)
	}
	return slices.ContainsFunc(c.IDs(), fixed)
}

// WantsLocalLB says that a host shall have a load balancer of its own.
func WantsLocalLB(want *model.Host) bool {
	return slices.ContainsFunc(model.LocalLBs, func(v model.Component) bool { return want.Components[v].Disk.Or("") != "" })
}

// leadsToEtcd: until quorate-lb is retired, and as long as an API server asks
// it that is to ask etcd directly, the way to etcd stays as it is.
func ReachesEtcd(have, want *model.Host) bool {
	through := model.Route{Kind: model.LocalBalancer}
	return have.Runs(model.Balancer) || have.EtcdVia.Is(through) && !want.EtcdVia.Is(through)
}

// hasAuthority: a load balancer knows API servers by the cluster's CA.
func HasCA(h model.Host) error {
	if h.Keys.Or(model.NoKeys) == model.NoKeys || !h.Keys.Known() {
		return errors.New("it does not have the cluster's CA certificate yet")
	}
	return nil
}

// OutsideReady is the need of what goes by somebody else's load balancer.
func (o Host) OutsideReady(h *model.Host) error {
	if o.Want.EndpointUp.Is(true) && !h.EndpointUp.Is(true) {
		return errors.New("the endpoint's external load balancer does not route from there to an API server yet")
	}
	return nil
}

// LeavesOurs says that the endpoint's name leads to a load balancer of quorate's on a
// node that uses it, and is to lead to somebody else's.
func (o Host) LeavesOurs(h *model.Host) bool { return o.Want.EndpointUp.Is(true) && usesOurs(h) }

func usesOurs(h *model.Host) bool {
	return h.NameResolvesTo.Or(model.NoRoute) != model.NoRoute && (h.Runs(model.Kubelet) || h.Node.Registered.Is(true))
}

// BegunLeaving says that the name is led to somebody else's balancer on some nodes
// already: going on is better than to stand between the two.
func BegunLeaving(c model.Cluster) bool {
	return slices.ContainsFunc(c.IDs(), func(id model.HostID) bool {
		h := c.Hosts[id]
		return h.Roles.Node() && h.Runs(model.Kubelet) && h.NameResolvesTo.Is(model.NoRoute)
	})
}

// ExternalWorks is the need of what leads the endpoint's name away from quorate's load
// balancers. It begins on no node before each one that answers reaches an API server
// by the other balancer; with all else it stops where that is not so.
func (o Host) ExternalWorks(c model.Cluster) error {
	h := c.Hosts[o.ID]
	switch {
	case !o.LeavesOurs(&h):
		return nil
	case h.Origin.Found():
		return Operator("it was set up outside quorate and its kubelet uses a quorate load balancer: switching it to an external load balancer " +
			"is not supported; restore loadBalancer.kind")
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
	return Operator("the endpoint's name must bypass quorate's load balancers, but without them no API server is reachable from " +
		strings.Join(lack, ", ") + ". Set up the name and the external load balancer (quorate status lists the requirements), or restore " +
		"loadBalancer.kind, then apply again; nothing will be changed until then")
}

// Repoints says that the endpoint's name is to lead elsewhere on a node that uses
// it: to its own load balancer, or away from that. The hosts file changes last, once
// the new way is there. Where clients go to one fixed server, nobody uses the name
// yet.
func (o Host) Repoints(c model.Cluster, h *model.Host) bool {
	return h.Runs(model.Kubelet) && h.System.Known() && h.System.Or(model.Installed{}).Digest != "" &&
		!model.Same(h.System, o.Want.System) && (WantsLocalLB(o.Want) != h.HasLocalLB() || o.LeavesOurs(h)) && !LeavesServer(c, o.ID)
}

// Follows says that the kubelet goes to the API by the endpoint's name, as it is
// to do, and looks it up whenever it connects.
func Follows(h, want *model.Host) bool {
	is, wanted := h.Components[model.Kubelet], want.Components[model.Kubelet]
	byName := func(w model.Known[model.Route]) bool {
		by, known := w.Get()
		return known && (by.Kind == model.LocalBalancer || by.Kind == model.SharedAddress || by.Kind == model.SharedBalancer)
	}
	return h.Runs(model.Kubelet) && model.Same(is.Running, wanted.Running) && byName(h.Via) && byName(want.Via) &&
		!model.Differs(h.KubeletServer, want.KubeletServer)
}

// nameReady: where the endpoint's name leads, an API server must be reached from
// there. Open connections stay with what they go through. While no API server
// answers that is not known: it may be slow for a moment.
func (o Host) NameReady(c model.Cluster) error {
	h := c.Hosts[o.ID]
	toDoor := WantsLocalLB(o.Want) && o.Repoints(c, &h)
	fromDoor := !WantsLocalLB(o.Want) && h.HasLocalLB()
	toShared := o.Want.NameResolvesTo.Is(model.SharedAddress) && !h.NameResolvesTo.Is(model.SharedAddress)
	switch {
	case !h.Runs(model.Kubelet) || !toDoor && !fromDoor && !toShared: // nobody uses the name yet, or it stays as it is
		return nil
	case len(c.Serving()) == 0:
		return NoAPI(c, " to test the endpoint's new route with")
	case toDoor:
		return errors.New("its node-local load balancer is not running yet")
	}
	way := o.Want.Via.Or(model.Route{})
	if way.Kind == model.OwnServer { // the name is for people and for what else uses it there
		if !HasSharedLB(c) || o.Want.EndpointUp.Is(true) {
			return nil
		}
		way = model.Route{Kind: model.SharedAddress}
	}
	if id, runs := Anyone(c, func(h model.Host) bool { return h.Roles.Has(model.LoadBalancerHost) && h.HasLocalLB() }); runs &&
		way.Kind == model.SharedAddress {
		return fmt.Errorf("%s still runs quorate-lb instead of HAProxy", id)
	}
	if !c.Reaches(o.ID, way) {
		return fmt.Errorf("no API server is reachable over the endpoint's new route (%s)", way)
	}
	return nil
}

// HasSharedLB says that some hosts are there to balance for the others.
func HasSharedLB(c model.Cluster) bool {
	return slices.ContainsFunc(c.Critical(), func(id model.HostID) bool { return c.Hosts[id].Roles.Has(model.LoadBalancerHost) })
}

// LastShared is the need of what takes a HAProxy away where the file has none any more.
func LastShared(c model.Cluster, h *model.Host) error {
	if !h.Runs(model.HAProxy) || HasSharedLB(c) {
		return nil
	}
	return VIPUnused(c)
}

// virtualUnused: no node may go to the API by the virtual address any more.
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
