package status

import (
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// fixedClients notes the clients whose server addresses are fixed, and qualifies the fault tolerance accordingly.
func (s *Status) fixedClients(c model.Cluster, health model.Health) {
	if !health.Etcd || !health.API {
		return
	}
	for _, client := range c.Fixed {
		usesAll := len(client.Hosts.List()) > 1 && model.SetOf(c.Providers(client.Needs)...).Without(client.Hosts).IsEmpty()
		if client.Blocks && !usesAll {
			s.note("%s; %s", client.Problem(), client.Fix)
		}
	}
	if c.FixedUnknown != "" {
		s.note("workloads could not be checked for a fixed API server address: %s", c.FixedUnknown)
	}
	tolerant := len(health.Fatal) == 0
	for _, loss := range c.Losses() {
		if loss.Cause != model.FixedAddress && slices.Contains(health.Fatal, loss.Host) { // it is in the text already
			continue
		}
		if tolerant {
			s.Tolerance, tolerant = "", false
		} else {
			s.Tolerance += "; "
		}
		s.Tolerance += "losing " + string(loss.Host) + " " + plan.Consequence(loss)
	}
}
