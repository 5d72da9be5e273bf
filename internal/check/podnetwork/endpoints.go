package podnetwork

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discovery "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// endpoint is a ready endpoint of a Service. A request to the Service's address reaches only one of them, chosen at random.
type endpoint struct {
	to   netip.AddrPort
	node model.HostID // "" if unknown
}

// readEndpointSlices lists the EndpointSlices of the kubernetes Service and of kube-system, where cluster DNS runs.
func readEndpointSlices(ctx context.Context, get kubeapi.Getter) ([]discovery.EndpointSlice, error) {
	api, err := kubeapi.EndpointSlices(ctx, get, metav1.NamespaceDefault, apiName)
	if err != nil {
		return nil, err
	}
	system, err := kubeapi.EndpointSlices(ctx, get, metav1.NamespaceSystem, "")
	return append(api, system...), err
}

// endpoints lists the ready endpoints of one Service port, except those on hosts that are down or being removed.
func (o *objects) endpoints(seen *observe.Observation, s corev1.Service, port int32, protocol corev1.Protocol) (all []endpoint) {
	named, found := lists.Find(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port && p.Protocol == protocol })
	for _, slice := range o.endpointSlices {
		target, has := lists.Find(slice.Ports, func(p discovery.EndpointPort) bool { return p.Port != nil && value(p.Name, "") == named.Name })
		if !found || !has || slice.Namespace != s.Namespace || slice.Labels[discovery.LabelServiceName] != s.Name {
			continue
		}
		for _, e := range slice.Endpoints {
			if len(e.Addresses) == 0 || !value(e.Conditions.Ready, true) || value(e.Conditions.Terminating, false) {
				continue
			}
			a, err := netip.ParseAddr(e.Addresses[0]) // kube-proxy uses only the first
			id := model.HostID(value(e.NodeName, string(hostAt(seen, a))))
			n, registered := o.node(id)
			if err != nil || downOrLeaving(seen, id) || e.NodeName != nil && (!registered || !kubeapi.StatusOf(n).Ready) {
				continue
			}
			all = lists.Add(all, endpoint{netip.AddrPortFrom(a, uint16(*target.Port)), id})
		}
	}
	return all
}

func value[T any](p *T, unset T) T {
	if p == nil {
		return unset
	}
	return *p
}

// hostAt returns the host with an address. An API server's endpoint has no node name.
func hostAt(seen *observe.Observation, a netip.Addr) model.HostID {
	id, _ := lists.Find(seen.Have.IDs(), func(id model.HostID) bool {
		return slices.Contains(parseAddresses(seen.Have.Hosts[id].Address), a)
	})
	return id
}

// downOrLeaving reports whether endpoints on a host may be stale. Kubernetes takes up to a minute to drop those of a failed host.
func downOrLeaving(seen *observe.Observation, id model.HostID) bool {
	h, known := seen.Have.Hosts[id]
	return known && !h.Unlisted && (h.Unresponsive || seen.Goal.Want.Hosts[id].Roles == 0)
}

// endpointRequests lists a request to each endpoint of the API and of cluster DNS that a node's pods may be sent to.
func (o *objects) endpointRequests(seen *observe.Observation, n *node) (all []request) {
	add := func(e endpoint, kind, data, what string) {
		if what = fmt.Sprintf("%s %s", what, e.to); e.node != "" {
			what += " on " + string(e.node)
		}
		if n.hasFamily(e.to.Addr()) {
			all = append(all, request{kind: kind, to: e.to, data: data, what: what, endpoint: &e})
		}
	}
	for _, e := range o.endpoints(seen, o.service(metav1.NamespaceDefault, apiName), apiPort, corev1.ProtocolTCP) {
		if !seen.Have.Hosts[e.node].Ready.Is(false) { // status reports an API server that is down
			add(e, toAPIServer, "-", "the API endpoint")
		}
	}
	dns, _ := o.dnsService()
	kind, data, protocol := toService, "-", corev1.ProtocolTCP // this is how a node-local DNS cache connects
	isService := func(r resolver) bool { return slices.Contains(kubeapi.ClusterIPs(dns), r.address.String()) }
	if r, direct := lists.Find(n.resolvers, isService); direct {
		kind, data, protocol = toDNS, query(r.domain, o.apiService()), corev1.ProtocolUDP
	}
	localOnly := value(dns.Spec.InternalTrafficPolicy, "") == corev1.ServiceInternalTrafficPolicyLocal
	for _, e := range o.endpoints(seen, dns, dnsPort, protocol) {
		if !localOnly || e.node == n.id {
			add(e, kind, data, "the DNS endpoint")
		}
	}
	return all
}

// dropFormerEndpoints discards failed requests to endpoints that have since been removed from their Service.
func (o *objects) dropFormerEndpoints(seen *observe.Observation, n *node) {
	current := o.endpointRequests(seen, n)
	n.requests = slices.DeleteFunc(n.requests, func(q request) bool {
		return q.endpoint != nil && q.failure != "" && !slices.ContainsFunc(current, func(now request) bool { return now.to == q.to })
	})
}

// endpointFix returns the advice for a failed request to an endpoint, which depends on whether other nodes can reach it.
func (j judge) endpointFix(q request) string {
	tried := 0
	for _, n := range j.tested {
		if other, found := lists.Find(n.requests, func(other request) bool { return other.to == q.to }); found && other.failure == "" {
			return "check the routes and firewalls between this node and the endpoint's node"
		} else if found {
			tried++
		}
	}
	if tried > 1 {
		return "check the endpoint's own log and its node's firewall, because the request failed from every node that sent it"
	}
	return "check the endpoint's own log, and the routes and firewalls between this node and the endpoint's node"
}
