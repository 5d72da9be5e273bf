package step

import (
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// listsMembers delays editing an adopted member's --initial-cluster until etcd's own membership has changed. A member that loses its data
// may bootstrap from that list.
func (s Run) listsMembers(c model.Cluster, h model.Host) error {
	if !h.Runs(model.Etcd) || model.Same(h.Components[model.Etcd].Disk, s.Want.Components[model.Etcd].Disk) {
		return nil
	}
	_, moves := precond.Anyone(c, func(h model.Host) bool { return h.Move.Active() })
	for _, id := range c.Critical() {
		switch other := c.Hosts[id]; {
		case moves && other.Roles.Has(model.EtcdHost) && other.Etcd.Data.Is(true) && !other.Etcd.Member.Known():
			// The members that have moved took quorum with them, and so there is no member list.
		case other.Roles == 0 && !other.Etcd.Member.Is(model.NoMember):
			return fmt.Errorf("%s is still an etcd member", id)
		case other.Roles.Has(model.EtcdHost) && !other.Etcd.Member.Is(model.Voter):
			return precond.NotYet(c, id, fmt.Sprintf("%s is not an etcd voter yet", id))
		}
	}
	return nil
}
