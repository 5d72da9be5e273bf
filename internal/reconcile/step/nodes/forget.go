package nodes

import (
	"context"
	"errors"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// Forget deletes a host from the list of removed hosts, once its cleanup is verified.
type Forget struct {
	precond.Host
	file model.Known[model.Installed] // the digest of the cluster file that no longer lists it
}

// About implements plan.Step. It is exclusive, because the list is written as a whole.
func (s Forget) About() plan.About {
	return plan.About{Kind: "forget", Host: s.ID, Title: "stop tracking the host", Why: "it is not in the file and has been cleaned up",
		Exclusive: "hosts that left", ChangesObjects: true}
}

func (s Forget) Need(c model.Cluster) error {
	h := c.Hosts[s.ID]
	switch {
	case len(c.Serving()) == 0:
		return precond.NoAPI(c, "")
	case !h.Clean.Is(true):
		return errors.New("its cleanup has not been verified")
	case !h.Unlisted && !(h.Node.Registered.Is(false) && h.Etcd.Member.Is(model.NoMember)): // only the list identifies them as quorate's
		return errors.New("its Node object or etcd member still exists")
	case !model.Same(c.Addons[goal.ClusterAddon], s.file):
		return errors.New("it is still in the file that is stored in the cluster")
	}
	return nil
}

func (s Forget) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Departed = model.Is(false) })
}

func (s Forget) Interim(*model.Cluster) {}

func (s Forget) Do(ctx context.Context, e remote.Env) error {
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	return c.DropDeparted(ctx, string(s.ID))
}

// ForgetRule proposes Forget for removed hosts that are cleaned up.
func ForgetRule(have, want model.Cluster) (out []plan.Step) {
	for _, id := range have.IDs() {
		_, wanted := want.Hosts[id]
		if h := have.Hosts[id]; !wanted && h.Clean.Is(true) && h.Departed.Is(true) {
			out = append(out, Forget{precond.On(id, &model.Host{}), want.Addons[goal.ClusterAddon]})
		}
	}
	return out
}
