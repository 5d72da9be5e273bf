package status

import (
	"fmt"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// PodFailover describes whether a node's quorate-lb moves connections to the kubernetes Service away from a failed API server.
type PodFailover struct {
	Node  model.HostID `json:"node"`
	State string       `json:"state"`
	Why   string       `json:"why,omitempty"`
}

// The states of a PodFailover.
const (
	podsWorking      = "working"
	podsNotWorking   = "notWorking"
	podsUnconfigured = "notConfigured" // the node runs no quorate-lb, or one without this failover
	podsUnknown      = "unknown"
)

// podFailover collects what the nodes report. A node where it does not work gets a note, not a problem: nothing is down, and its pods
// are no worse off than with kube-proxy alone.
func (s *Status) podFailover(ob *observe.Observation) {
	if len(s.APIServers) < 2 {
		return
	}
	for _, n := range s.Nodes {
		f, one := ob.Facts[n.Name], PodFailover{Node: n.Name, State: podsUnconfigured}
		switch lb := f.Balancer; {
		case f.Err != nil || !ob.Have.Hosts[n.Name].Reached.Is(true):
			one.State, one.Why = podsUnknown, "the host could not be queried"
		case lb.Service.Works():
			one.State = podsWorking
		case lb.Service.State != "":
			one.State, one.Why = podsNotWorking, lb.Service.Reason
			s.note("%s: quorate-lb cannot move pods' connections away from a failed API server: %s; see docs/quorate-lb.md", n.Name, one.Why)
		case f.Up(model.Balancer) && len(lb.Backends) == 0:
			one.State, one.Why = podsUnknown, "quorate-lb could not be queried"
		}
		s.Pods = append(s.Pods, one)
	}
}

// podsText describes the impact on pods if an API server's host fails, with one line for each group of nodes.
func (s Status) podsText() (lines []string) {
	var by lists.Groups[string, model.HostID]
	for _, p := range s.Pods {
		switch p.State {
		case podsWorking:
			by.Add("pods on %s fail over with their node's quorate-lb when they use the kubernetes Service", p.Node)
		case podsUnknown:
			by.Add("it is not known how quickly pods on %s fail over", p.Node)
		default:
			by.Add(fmt.Sprintf("pods on %%s that use the kubernetes Service can wait %.0f s for a failed API server (client-go's default)",
				traffic.GivesUp.Seconds()), p.Node)
		}
	}
	for format, nodes := range by.All() {
		where := list(nodes)
		if len(nodes) == len(s.Pods) {
			where = "all nodes"
		} else if len(nodes) > maxNamed {
			where = fmt.Sprintf("%s and %d more", list(nodes[:maxNamed]), len(nodes)-maxNamed)
		}
		lines = append(lines, fmt.Sprintf(format, where))
	}
	return lines
}

// maxNamed is the maximum number of nodes that a line lists. The JSON output has all of them.
const maxNamed = 5
