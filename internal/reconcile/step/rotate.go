package step

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// Rotation returns a rule that advances a key to a generation, for use in addition to Rules. Those copy each generation to the other
// control plane nodes, and restart the components that read it.
func Rotation(key model.Key, until model.Generation) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		for _, id := range want.Critical() {
			if want.Hosts[id].Roles.Has(model.ControlPlane) && have.Generations[key] < until {
				return []plan.Step{RotateKey{TakeKey{hostOf(want, id), key, have.Generations[key] + 1}}}
			}
		}
		return nil
	}
}

// RotateKey creates the next generation of a key, on one control plane node.
type RotateKey struct{ TakeKey }

func (s RotateKey) rewrites() bool {
	return s.key == model.EncryptionKey && s.to.Phase() == model.OneKey
}

func (s RotateKey) About() plan.About {
	a := plan.About{Host: s.ID, Exclusive: "restart of the control plane"}
	switch name := s.key.String(); {
	case s.to.Phase() == model.AcceptBoth:
		a.Kind, a.Title, a.Why = "add-key", "create a new "+name, "it is accepted but not used yet"
	case s.to.Phase() == model.UseNew:
		a.Kind, a.Title, a.Why = "use-key", "use the new "+name, "the old one is still accepted"
	case s.rewrites():
		a.Kind, a.Title, a.Why = "drop-key", "rewrite all Secrets, then retire the old "+name, "once no Secret in etcd is encrypted with it"
		a.Limit = plan.CopyLimit
	default:
		a.Kind, a.Title, a.Why, a.Irreversible = "drop-key", "drop the old "+name, "tokens that it has signed stop working", true
	}
	return a
}

// Need implements plan.Step. Only consecutive generations are compatible, so every API server must have loaded the current one.
func (s RotateKey) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	for _, id := range c.Critical() {
		h := c.Hosts[id]
		switch {
		case !h.Roles.Has(model.ControlPlane) && !h.Runs(model.APIServer):
		case !h.Up():
			return precond.Operator(fmt.Sprintf("%s could not be queried, and every control plane node must take part in a rotation; "+
				"bring it back or replace it, then rotate again", id))
		case !precond.HoldsKeys(h) || !c.HasRead(&h, s.key) || !h.Ready.Is(true):
			return fmt.Errorf("the API server on %s is not ready with the latest %s yet", id, s.key)
		}
	}
	return nil
}

func (s RotateKey) Effect(c *model.Cluster) {
	c.Generations[s.key] = max(c.Generations[s.key], s.to)
	s.TakeKey.Effect(c)
}

func (s RotateKey) Do(ctx context.Context, e Env) error {
	if e.Shared == nil || e.Shared.Generations()[s.key]+1 != s.to {
		return errors.New("the cluster's keys have changed in the meantime")
	}
	next, err := e.Shared.Rotate(s.key)
	if err == nil && s.rewrites() {
		err = rewriteSecrets(ctx, e, s.ID)
	}
	if err == nil && s.to.Phase() == model.UseNew && s.Want.BackupTo != "" {
		if err = backUpKeys(ctx, e); err != nil {
			err = fmt.Errorf("the new %s is not used yet, because backups could not be restored without it; "+
				"fix the upload to %s and rotate again: %w", s.key, s.Want.BackupTo, err)
		}
	}
	if err != nil {
		return err
	}
	return s.put(ctx, e, next)
}

// readmit accepts retired encryption keys again, so that API servers can read a snapshot from before a rotation. Updating one control
// plane node is enough, since the others copy from it.
func readmit(ctx context.Context, e Env) error {
	id, found := precond.Anyone(e.Have, func(h model.Host) bool { return precond.HoldsKeys(h) && h.Roles.Has(model.ControlPlane) })
	if !found || e.Shared == nil {
		return nil
	}
	next, changed, err := e.Shared.Readmit()
	if err != nil || !changed {
		return err
	}
	if _, err := e.On(id).WriteFiles(ctx, next.Files(e.Goal.Layout.PKI)); err != nil {
		return err
	}
	e.Say("%s: retired encryption keys are accepted again because the snapshot may need them; afterwards, run: quorate rotate %s", id,
		model.EncryptionKey)
	return nil
}
