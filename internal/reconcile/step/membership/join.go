package membership

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// AddLearner adds a prepared host as a learner. It replicates the data without voting, so nothing depends on it until it has caught up.
type AddLearner struct{ precond.Host }

func (s AddLearner) About() plan.About {
	return plan.About{Kind: "add-learner", Host: s.ID, Title: "add as etcd learner", Why: "it becomes a voter once it has caught up",
		Exclusive: Exclusive}
}

func (s AddLearner) Need(c model.Cluster) error {
	if err := s.Prepared(c); err != nil {
		return err
	}
	h := c.Hosts[s.ID]
	switch {
	case !c.Quorum(""):
		return precond.NoQuorum(c, "")
	case !model.Same(h.Certs, s.Want.Certs):
		return errors.New("its certificates have not been issued yet")
	case s.Unmarked(c):
		return errors.New("it is not marked as joining yet")
	case !h.Etcd.Data.Is(false):
		return errors.New("its old etcd data must be moved aside first")
	}
	if other, ok := c.Learner(); ok && other != s.ID {
		return precond.NotYet(c, other, fmt.Sprintf("%s is currently the learner; etcd allows only one at a time", other))
	}
	// etcd adds no member while a voter is down (etcdserver: mayAddMember, with strict-reconfig-check).
	for _, id := range c.Critical() {
		if v := c.Hosts[id]; v.Etcd.Member.Is(model.Voter) && !(v.Up() && v.Etcd.Healthy.Is(true)) {
			return precond.NotYet(c, id, fmt.Sprintf("etcd cannot add a member while the member on %s is not serving", id))
		}
	}
	return s.KeptOut(c)
}

func (s AddLearner) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if h.Etcd.Member.Or(model.NoMember) == model.NoMember {
			h.Etcd.Member = model.Is(model.Learner)
		}
	})
}

func (s AddLearner) Interim(c *model.Cluster) { s.Effect(c) }

func (s AddLearner) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	c, err := e.Etcd(ctx)
	if err != nil {
		return err
	}
	_, err = c.AddLearner(ctx, e.Goal.Layout.Etcd.PeerURL(h.Node.Address))
	return retryIfEarly(err)
}

// Promote makes a learner a voter once it has caught up.
type Promote struct{ precond.Host }

func (s Promote) About() plan.About {
	return plan.About{Kind: "promote", Host: s.ID, Title: "promote etcd learner to voter", Exclusive: Exclusive}
}

func (s Promote) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	h := c.Hosts[s.ID]
	switch {
	case !h.Etcd.Member.Is(model.Learner):
		return errors.New("it is not a learner")
	case !h.Runs(model.Etcd) || !h.Etcd.Healthy.Is(true):
		return errors.New("it has not caught up yet")
	case !c.Quorum(""):
		return precond.NoQuorum(c, "")
	}
	return nil
}

func (s Promote) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Etcd.Member = model.Is(model.Voter) })
}

func (s Promote) Interim(c *model.Cluster) { s.Effect(c) }

func (s Promote) Do(ctx context.Context, e remote.Env) error {
	c, err := e.Etcd(ctx)
	if err != nil {
		return err
	}
	m, there, err := listed(ctx, e, c, s.ID)
	if err != nil {
		return err
	}
	if !there {
		return fmt.Errorf("%s is not on etcd's member list", s.ID)
	}
	return retryIfEarly(c.Promote(ctx, m.ID))
}
