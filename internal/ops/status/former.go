package status

import (
	"net"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// former reports who still uses the former endpoints that quorate's own load balancers serve, judging by open connections and by the
// clients' configuration.
func (s *Status) former(ob *observe.Observation) {
	present := ob.Goal.File.Spec.ControlPlaneEndpoint
	for _, e := range ob.Goal.Base.Former() {
		_, port, _ := net.SplitHostPort(e)
		if _, now, _ := net.SplitHostPort(present); now == port {
			s.note("the former endpoint %s has the same port as the new one, so quorate cannot tell who still uses its name", e)
			continue
		}
		var users, unseen []string
		for _, id := range ob.IDs() {
			f := ob.Facts[id]
			if f.Err != nil {
				unseen = append(unseen, string(id))
			}
			for _, from := range f.Clients[port] {
				if ip := net.ParseIP(from); ip != nil && ip.IsLoopback() || slices.Contains(f.Addresses, from) {
					from = string(id) + " itself"
				}
				users = append(users, from+" on "+string(id))
			}
		}
		users = append(lists.Set(users), ob.Configured(e)...)
		switch {
		case len(users) > 0:
			s.note("the former endpoint %s is still used: %s", e, strings.Join(users, ", "))
		case ob.API.Err != nil:
			s.note("no use of the former endpoint %s was observed, but the API could not be queried for the kube-proxy configuration", e)
		case len(unseen) > 0:
			s.note("no use of the former endpoint %s was observed, but %s did not respond", e, strings.Join(unseen, ", "))
		default:
			s.note("no clients are connected to the former endpoint %s right now: to retire it, remove it from formerEndpoints and apply", e)
		}
	}
}
