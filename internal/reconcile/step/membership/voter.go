package membership

import (
	"context"
	"errors"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// AddVoter adds a prepared host to an etcd that is too old for it to join as a learner. It counts toward quorum before it has started.
type AddVoter struct{ precond.Host }

func (s AddVoter) About() plan.About {
	return plan.About{Kind: "add-voter", Host: s.ID, Title: "add as etcd voter", Why: "this version of etcd cannot take it as a learner",
		Exclusive: Exclusive}
}

// Need implements plan.Step. Nothing else may remain to be done before the member can start.
func (s AddVoter) Need(c model.Cluster) error {
	h := c.Hosts[s.ID]
	if err := AddLearner(s).Need(c); err != nil {
		return err
	}
	for _, id := range c.Critical() {
		if id != s.ID && c.Hosts[id].Etcd.Member.Is(model.Unstarted) {
			return precond.NotYet(c, id, "the etcd member on "+string(id)+" has not started yet")
		}
	}
	if !s.Want.Components[model.Etcd].Pod {
		return nil
	}
	if len(c.Serving()) == 0 {
		return errors.New(c.NoAPI())
	}
	return s.PodReady(h)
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
	if s.Want.Components[model.Etcd].Pod { // kubeadm may have to write its manifest while the API is down
		config, err := remote.KubeadmConfig(ctx, e)
		if err != nil {
			return err
		}
		if err := remote.Write(ctx, e, []host.File{{Path: remote.KubeadmCopy(e), Content: config, Mode: 0o600, Secret: true}}); err != nil {
			return err
		}
	}
	c, err := e.Etcd(ctx)
	if err != nil {
		return err
	}
	return retryIfEarly(c.AddVoter(ctx, e.Goal.Layout.Etcd.PeerURL(h.Node.Address)))
}
