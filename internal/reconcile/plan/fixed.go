package plan

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
)

// stillUsed refuses to remove an endpoint that a fixed client uses, or the hosts that it cannot do without. A host that is not known to
// serve the client may be removed, so that replacing a failed node is never held up; the plan's ending names the client.
func stillUsed(have, want model.Cluster) (refused []Refused) {
	if _, _, recovering := have.Recovering(want); recovering {
		return nil
	}
	for _, client := range have.Fixed {
		leaves := func(id model.HostID) bool {
			return client.Hosts.Has(id) && !have.Hosts[id].Unlisted && !want.Hosts[id].Roles.Has(client.Needs.Role())
		}
		providers := have.Providers(client.Needs)
		about := About{Kind: "fixed-address", Title: "remove it from the control plane"}
		switch {
		case !client.Blocks:
			continue
		case client.Dropped:
			about.Host, about.Title = model.HostID(have.Name), "remove the endpoint "+client.Server
		case !client.ServedBy(providers) || client.ServedBy(slices.DeleteFunc(slices.Clone(providers), leaves)):
			continue
		default:
			about.Host = providers[slices.IndexFunc(providers, leaves)]
		}
		refused = append(refused, Refused{about, OperatorError{model.Problemf("%s", client.Problem()).WithFix("first %s", client.Fix)}})
	}
	return refused
}

// FixedClientAdvice says, for each fixed client that a stage interrupts, how to avoid that outage.
func (p Plan) FixedClientAdvice() (advice []string) {
	var clients []model.FixedClient
	before := p.Have
	for _, st := range p.Stages {
		clients = append(clients, interrupted(before, st)...)
		before = st.After
	}
	slices.SortStableFunc(clients, func(a, b model.FixedClient) int { return cmp.Compare(a.Name, b.Name) })

	for _, client := range clients {
		line := fmt.Sprintf("to avoid the outage for %s, %s", client.Name, client.Fix)
		if !slices.Contains(advice, line) {
			advice = append(advice, line)
		}
	}
	return advice
}

// interrupted returns the fixed clients that lose their server during a stage, although the API keeps serving.
func interrupted(before model.Cluster, st Stage) []model.FixedClient {
	if st.Risk != Outage {
		return nil
	}

	during := before.Clone()
	for _, s := range st.Steps {
		s.Interim(&during)
	}
	health := during.Health()
	if !health.API {
		return nil
	}
	return slices.DeleteFunc(before.Health().Clients, func(c model.FixedClient) bool { return slices.Contains(health.Clients, c) })
}
