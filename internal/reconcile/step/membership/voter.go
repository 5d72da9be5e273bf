package membership

import (
	"context"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// AddVoter lets an adopted member rejoin an etcd without learners. It counts toward quorum before it has started.
type AddVoter struct{ precond.Host }

func (s AddVoter) About() plan.About {
	return plan.About{Kind: "add-voter", Host: s.ID, Title: "add as etcd voter", Why: "this version of etcd has no learners",
		Exclusive: Exclusive}
}

// Need implements plan.Step. Setting up a member on a new host may take the API, which is down while there is no quorum.
func (s AddVoter) Need(c model.Cluster) error {
	h := c.Hosts[s.ID]
	if !h.Origin.Found() {
		return plan.CauseError{Host: s.ID, What: "this version of etcd has no learners, so a new host cannot join it safely: " +
			"take the host out of the file, or upgrade etcd first"}
	}
	if err := AddLearner(s).Need(c); err != nil {
		return err
	}
	for _, id := range c.Critical() {
		if id != s.ID && c.Hosts[id].Etcd.Member.Is(model.Unstarted) {
			return precond.NotYet(c, id, "the etcd member on "+string(id)+" has not started yet")
		}
	}
	if s.Want.Components[model.Etcd].Pod {
		return s.PodReady(h)
	}
	return nil
}

func (s AddVoter) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if h.Etcd.Member.Or(model.NoMember) == model.NoMember {
			h.Etcd.Member = model.Is(model.Unstarted)
		}
	})
}

func (s AddVoter) Interim(c *model.Cluster) { s.Effect(c) }

func (s AddVoter) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	c, err := e.Etcd(ctx)
	if err != nil {
		return err
	}
	return retryIfEarly(c.AddVoter(ctx, e.Goal.Layout.Etcd.PeerURL(h.Node.Address)))
}
