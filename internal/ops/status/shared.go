package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// shared returns the state of a load balancer that serves other hosts, or clients outside the cluster.
func (s *Status) shared(ob *observe.Observation, id model.HostID) LoadBalancer {
	h, f := ob.Have.Hosts[id], ob.Facts[id]
	out := LoadBalancer{Host: id, Asked: f.Err == nil, Up: h.Up() && h.Carries(), Backends: ids(h.Backends), Out: []string{}}
	vip := ob.Goal.File.Spec.VIPAddress()
	out.Holds = vip != "" && slices.Contains(f.Addresses, vip)
	for _, name := range slices.Sorted(maps.Keys(f.Rotation)) {
		if state := f.Rotation[name]; !strings.HasPrefix(state, "UP") {
			out.Out = append(out.Out, name)
		}
	}
	out.Out = append(out.Out, f.Balancer.Out...)
	return out
}

// virtual checks that exactly one host holds the virtual IP, allowing for the fact that an unreachable host may hold it.
func (s *Status) virtual(ob *observe.Observation) {
	s.VIP = ob.Goal.File.Spec.VIPAddress()
	if s.VIP == "" || len(s.LoadBalancers) == 0 {
		return
	}
	holders, unseen := []string{}, false
	var able []model.HostID
	for _, b := range s.LoadBalancers {
		unseen = unseen || !b.Asked
		if b.Holds {
			holders = append(holders, string(b.Host))
		}
		if b.Up {
			able = append(able, b.Host)
		}
	}
	switch {
	case len(holders) == 0 && !unseen && len(s.Serving) > 0:
		hosts := lists.Map(s.LoadBalancers, func(b LoadBalancer) string { return string(b.Host) })
		s.problem("no host holds %s; check journalctl -u %s on %s", s.VIP, ob.Goal.Layout.Unit(keeper(ob)),
			strings.Join(hosts, ", "))
	case len(holders) > 1:
		s.problem("%s hold %s at the same time: they do not receive each other's VRRP advertisements (IP protocol 112); "+
			"check the firewalls between them",
			strings.Join(holders, " and "), s.VIP)
	case len(able) == 1 && len(s.LoadBalancers) > 1 && !unseen:
		s.note("only %s can hold %s: losing it takes down the virtual IP", able[0], s.VIP)
	}
}

// keeper returns the component that manages the virtual IP.
func keeper(ob *observe.Observation) model.Component {
	if ob.Goal.Base.Builtin() {
		return model.Balancer
	}
	return model.Keepalived
}

func (b LoadBalancer) text(address string) string {
	var parts []string
	switch {
	case !b.Asked:
		return "could not be queried"
	case !b.Up:
		parts = append(parts, "down")
	default:
		parts = append(parts, "up")
	}
	if b.Holds {
		parts = append(parts, "holds "+address)
	}
	if len(b.Backends) > 0 {
		parts = append(parts, fmt.Sprintf("routes to %s", list(b.Backends)))
	}
	if len(b.Out) > 0 {
		parts = append(parts, strings.Join(b.Out, ", ")+" out of rotation")
	}
	return strings.Join(parts, ", ")
}
