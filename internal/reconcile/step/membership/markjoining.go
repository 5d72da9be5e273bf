package membership

import (
	"context"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// MarkJoining writes a marker file on a host that joins an existing etcd cluster, before it gets the cluster's keys. With the keys but no
// marker file, it could be mistaken for an initial member while the existing members are unreachable, and bootstrap a second, empty
// cluster.
type MarkJoining struct{ precond.Host }

func (s MarkJoining) About() plan.About {
	return plan.About{Kind: "tell", Host: s.ID, Title: "mark as joining", Why: "so that it never bootstraps a new etcd cluster"}
}

func (s MarkJoining) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	if !c.Quorum("") { // a wrong marker file would prevent the bootstrap
		return precond.NoQuorum(c, ", so it is not certain that there is a cluster to join")
	}
	return precond.KnowsSuperseded(s.Host, c)
}

func (s MarkJoining) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Etcd.Bootstrapped = model.Is(true) })
}

// Interim implements plan.Step. The marker file is written atomically.
func (s MarkJoining) Interim(*model.Cluster) {}

func (s MarkJoining) Do(ctx context.Context, e remote.Env) error {
	_, err := remote.Sh(ctx, e, "mark the host as joining", `install -D -m 0644 /dev/null `+e.Goal.Layout.Own.Bootstrapped)
	return err
}
