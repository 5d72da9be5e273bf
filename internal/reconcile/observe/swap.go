package observe

import (
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// checksRecipient is the first version of etcd that is known to reject a Raft message for another member (etcd#17078). During a swap,
	// one can go astray after a reboot.
	checksRecipient = "3.5.15"
	// mostSwapped is how many members may take each other's addresses. Up to that number, a majority reaches each other even if the
	// redirect is added again after some of the peer URLs were updated.
	mostSwapped = 3
)

// addressTaken refuses an etcd host at an address that the member list still has for another member, unless it can take that address over.
func addressTaken(g *goal.Goal, o *Observation, id model.HostID, m model.Move) model.Problem {
	other := o.listedAt(g, id, m)
	if other == "" {
		return model.Problem{}
	}
	why := o.noSwap(g, id, other)
	if why == "" {
		return model.Problem{}
	}
	return model.Problemf("its address %s is still that of the etcd member %s, and %s", g.Hosts[id].Node.Address, other, why).
		WithFix("give %s an address that no member has had, on the host and in the file, and apply; then change it to %s, and "+
			"apply again", id, g.Hosts[id].Node.Address)
}

// listedAt returns the host whose member is or may be listed at the address of the etcd host id, or "".
func (o *Observation) listedAt(g *goal.Goal, id model.HostID, m model.Move) model.HostID {
	n := g.Hosts[id].Node
	if !n.Etcd {
		return ""
	}
	other, _ := lists.Find(lists.Add(o.IDs(), slices.Sorted(maps.Keys(o.Etcd.Members))...), func(other model.HostID) bool {
		theirs := o.move(g, other, o.Facts[other])
		return other != id && (theirs.OldPeerURL && theirs.From.Has(n.Address) || m.Active() && peerAddress(o.Etcd.Members[other]) == n.Address)
	})
	return other
}

// noSwap returns why id cannot take over the address of the member other, or "".
func (o *Observation) noSwap(g *goal.Goal, id, other model.HostID) string {
	for _, one := range []model.HostID{id, other} {
		switch f := o.Facts[one]; {
		case f.Err != nil:
			return fmt.Sprintf("%s could not be queried", one)
		case !f.Data || o.Etcd.Learners[one] || !g.Host(one).Node.Etcd:
			return fmt.Sprintf("%s is joining or leaving etcd", one)
		case !o.move(g, one, f).Gone:
			return fmt.Sprintf("%s has not given up its previous address", one)
		}
	}
	swapped := lists.Where(g.IDs(), func(one model.HostID) bool { return o.listedAt(g, one, o.move(g, one, o.Facts[one])) != "" })
	if len(swapped) > mostSwapped {
		return fmt.Sprintf("at most %d members can take each other's addresses at once", mostSwapped)
	}
	if why := feature.SwapMembers.Refusal(g.Layout.Origins); why != "" {
		return why
	}
	if release.Compare(g.Artifacts.Versions.Of(model.Etcd.String()), checksRecipient) < 0 {
		return "a swap needs etcd " + checksRecipient + " or later"
	}
	return ""
}
