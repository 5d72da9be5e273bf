package plan

import (
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// stillUsed refuses to remove an endpoint that a fixed client uses, or the hosts that it cannot do without. A host that is not known to
// serve the client may be removed, so that replacing a failed node is never held up; the plan's ending names the client.
func stillUsed(have, want model.Cluster) (refused []Refused) {
	if _, _, recovering := have.Recovering(want); recovering {
		return nil
	}
	for _, client := range have.Fixed {
		providers := lists.Where(have.Providers(client.Needs), client.Hosts.Has)
		leaving := lists.Where(providers, func(id model.HostID) bool {
			return !have.Hosts[id].Unlisted && !want.Hosts[id].Roles.Has(client.Needs.Role())
		})
		about := About{Kind: "fixed-address", Title: "remove it from the control plane"}
		switch {
		case !client.Blocks:
			continue
		case client.Dropped:
			about.Host, about.Title = model.HostID(have.Name), "remove the endpoint "+client.Server
		case !client.ServedBy(providers) || client.ServedBy(lists.Without(providers, leaving)):
			continue
		default:
			about.Host = leaving[len(leaving)-1]
		}
		refused = append(refused, Refused{about, OperatorError{fmt.Errorf("%s; first %s", client.Problem(), client.Fix)}})
	}
	return refused
}
