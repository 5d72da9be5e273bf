package certs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/timer"
	"quorate.dev/quorate/internal/render/addon"
)

// Rotation returns a rule that advances a key to a generation, for use in addition to Rules. Those copy each generation to the other
// control plane nodes, and restart the components that read it.
func Rotation(key model.Key, until model.Generation) plan.Rule { return rotation(key, until, false) }

// Encryption is the Rotation that switches on encryption at rest. Plain text takes the place of the old key.
func Encryption(until model.Generation) plan.Rule { return rotation(model.EncryptionKey, until, true) }

func rotation(key model.Key, until model.Generation, first bool) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		for _, id := range want.Critical() {
			if want.Hosts[id].Roles.Has(model.ControlPlane) && have.Generations[key] < until {
				return []plan.Step{RotateKey{TakeKey{precond.HostOf(want, id), key, have.Generations[key] + 1}, first}}
			}
		}
		return nil
	}
}

// DropKey is the kind of the step that ends the rotation of a key.
const DropKey = "drop-key"

// RotateKey creates the next generation of a key, on one control plane node.
type RotateKey struct {
	TakeKey
	first bool // it is the cluster's first encryption key
}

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
		a.Kind, a.Title, a.Why = DropKey, "rewrite all Secrets, then retire the old "+name, "once no Secret in etcd is encrypted with it"
		a.Limit = plan.CopyLimit
	default:
		a.Kind, a.Title, a.Why, a.Irreversible = DropKey, "drop the old "+name, "tokens that it has signed stop working", true
	}
	if s.first {
		a.Title, a.Why = encrypting[s.to.Phase()].title, encrypting[s.to.Phase()].why
	}
	return a
}

// encrypting describes the phases of switching on encryption at rest.
var encrypting = map[model.Phase]struct{ title, why string }{
	model.AcceptBoth: {"create the first encryption-key", "API servers can decrypt with it, but do not encrypt yet"},
	model.UseNew:     {"encrypt new Secrets", "every API server can read them"},
	model.OneKey:     {"encrypt the existing Secrets", "they are rewritten, and verified in etcd"},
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
			return plan.OperatorError{Err: model.Problemf("%s could not be queried, and every control plane node must take part in a "+
				"rotation", id).
				WithFix("bring it back or replace it, then rotate again")}
		case !precond.HoldsKeys(h) || !c.HasRead(&h, s.key) || !h.Ready.Is(true):
			return fmt.Errorf("the API server on %s is not ready with the latest %s yet", id, s.key)
		case slices.ContainsFunc(s.key.Readers(), func(v model.Component) bool { return !h.Runs(v) && !h.Components[v].Disk.Is("") }):
			// A new generation would undo a restart that is under way, and that step would never be done.
			return fmt.Errorf("not every component on %s that reads the %s is running yet", id, s.key)
		}
	}
	return nil
}

// Effect implements plan.Step. Once there is a first encryption key, kubeadm's configuration lacks the flag for it.
func (s RotateKey) Effect(c *model.Cluster) {
	if _, is := c.Addons[addon.AddonKubeadm]; is && s.first && c.Generations[s.key] == 0 {
		c.Addons = maps.Clone(c.Addons) // never in place: see model.Cluster.Try
		c.Addons[addon.AddonKubeadm] = model.Valid(model.Older).Because("lacks the encryption configuration")
	}
	c.Generations[s.key] = max(c.Generations[s.key], s.to)
	s.TakeKey.Effect(c)
}

func (s RotateKey) Do(ctx context.Context, e remote.Env) error {
	if e.Shared == nil || e.Shared.Generations()[s.key]+1 != s.to {
		return errors.New("the cluster's keys have changed in the meantime")
	}
	next, err := NextKey(*e.Shared, s.key, e.Goal.File.Spec.Encryption.Provider)
	if err == nil && s.rewrites() {
		err = rewriteEncrypted(ctx, e, s.ID)
	}
	if err == nil && s.to.Phase() == model.UseNew && s.Want.BackupTo != "" {
		if err = timer.BackUpKeys(ctx, e); err != nil {
			err = fmt.Errorf("the new %s is not used yet, because backups could not be restored without it; "+
				"fix the upload to %s and rotate again: %w", s.key, s.Want.BackupTo, err)
		}
	}
	if err != nil {
		return err
	}
	return s.put(ctx, e, next)
}

// NextKey returns the keys with one of them advanced by a generation. provider is used if the cluster has no encryption key yet.
func NextKey(keys pki.Shared, key model.Key, provider string) (pki.Shared, error) {
	if key == model.EncryptionKey && len(keys.Encryption) == 0 {
		return keys.StartEncrypting(provider)
	}
	return keys.Rotate(key)
}

// ReadmitKeys accepts retired encryption keys again, so that API servers can read a snapshot from before a rotation. Updating one control
// plane node is enough, since the others copy from it.
func ReadmitKeys(ctx context.Context, e remote.Env) error {
	id, found := precond.Anyone(e.Have, func(h model.Host) bool { return precond.HoldsKeys(h) && h.Roles.Has(model.ControlPlane) })
	if !found || e.Shared == nil {
		return nil
	}
	next, changed, err := e.Shared.Readmit()
	if err != nil || !changed {
		return err
	}
	files, err := keyFiles(ctx, e.On(id), next, model.EncryptionKey, e.Goal.Layout.PKI)
	if err != nil {
		return err
	}
	if _, err := e.On(id).WriteFiles(ctx, files); err != nil {
		return err
	}
	e.Say("%s: retired encryption keys are accepted again because the snapshot may need them; afterwards, run: quorate rotate %s", id,
		model.EncryptionKey)
	return nil
}
