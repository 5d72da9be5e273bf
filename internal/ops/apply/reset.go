package apply

import (
	"context"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/lists"
)

// ReviewReset checks what resetting some hosts does to the rest of the cluster.
func (o Operation) ReviewReset(ctx context.Context, ob *observe.Observation, ids []model.HostID) *Change {
	p := plan.AtOnce(ob.Have, lists.Map(ids, func(id model.HostID) plan.Step { return reset(id) })...)

	members := lists.Where(ids, func(id model.HostID) bool { return ob.Have.Hosts[id].Etcd.Member.Is(model.Voter) })
	if len(members) > 0 && p.Risk() != plan.Outage {
		p.Notes = append(p.Notes, model.Join(members, ", ")+" would remain on etcd's member list as a dead member; to avoid that, remove it "+
			"from the file and run `quorate apply` instead")
	}
	return o.Review(ctx, Resetting, ob, p)
}

// reset is the loss of a host.
type reset model.HostID

func (r reset) About() plan.About {
	return plan.About{Kind: "reset", Host: model.HostID(r), Title: "reset", Irreversible: true}
}

func (reset) Need(model.Cluster) error { return nil }

func (reset) Interim(*model.Cluster) {}

func (r reset) Effect(c *model.Cluster) {
	c.Edit(model.HostID(r), func(h *model.Host) { h.Reached = model.Unknown[bool]("reset") })
}
