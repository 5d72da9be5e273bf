package status

import (
	"net"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/reconcile/observe"
)

// clients reports connectivity problems that no systemd unit's state shows: crash-looping kube-proxy or CoreDNS pods, and an endpoint
// address that several hosts hold.
func (s *Status) clients(ob *observe.Observation) {
	var looping []string
	for _, p := range ob.API.Proxies {
		if p.Looping {
			looping = append(looping, p.Node)
		}
	}
	if slices.Sort(looping); len(looping) > 0 {
		s.problem("kube-proxy is crash-looping on %s, so Service endpoints are not updated there; check its log: "+
			"kubectl -n kube-system logs -l k8s-app=kube-proxy --previous", strings.Join(looping, ", "))
	}
	if ends := ob.DNSCrashes(); ends != "" {
		s.problem("%s", ends)
	}
	if ob.Goal.File.Spec.VIPAddress() != "" { // reported with the load balancers
		return
	}
	holders := map[string][]string{}
	for _, id := range ob.IDs() {
		for _, a := range ob.Facts[id].Addresses {
			if ip := net.ParseIP(a); ip != nil && !ip.IsLoopback() {
				holders[a] = append(holders[a], string(id))
			}
		}
	}
	for _, a := range ob.EndpointAddresses(ob.Goal.File) {
		if hosts := holders[a]; len(hosts) > 1 {
			s.problem("%s hold the endpoint's address %s at the same time and take each other's connections: "+
				"find out why the software that manages it (keepalived, kube-vip) does not hear its peers; "+
				"VRRP is IP protocol 112", strings.Join(hosts, " and "), a)
		}
	}
}
