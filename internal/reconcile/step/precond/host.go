package precond

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// On returns a step's host with its desired state.
func On(id model.HostID, want *model.Host) Host { return Host{ID: id, Want: want} }

// HostOf returns a step's host with its desired state in want.
func HostOf(want model.Cluster, id model.HostID) Host {
	return On(id, want.At(id))
}

// EachHost turns a function for one host into a rule for all hosts in the goal.
func EachHost(one func(have *model.Host, at Host, c model.Cluster) []plan.Step) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		var out []plan.Step
		var h model.Host
		for _, id := range want.Order() {
			h = have.Hosts[id]
			if w := want.At(id); !Demoted(&h, w) { // a demoted host is removed first
				out = append(out, one(&h, On(id, w), have)...)
			}
		}
		return out
	}
}
