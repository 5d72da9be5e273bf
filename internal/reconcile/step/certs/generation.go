package certs

import (
	"context"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/wait"
)

// KeyringRule proposes the cluster ID or newer keys for a control plane node that has the cluster's keys, but lacks those.
func KeyringRule(have *model.Host, at precond.Host, c model.Cluster) (out []plan.Step) {
	if !precond.HoldsKeys(*have) {
		return nil
	}
	if have.Keyring.LacksID && !have.Marked.Is(false) {
		out = append(out, RecordID{at})
	}
	for k := range model.NumKeys {
		if have.Keyring.Generations[k] < c.Generations[k] && !k.IsCA() {
			return append(out, TakeKey{at, k, c.Generations[k]})
		}
	}
	return out
}

// RecordID writes the cluster's ID on a control plane node that got its keys without it.
type RecordID struct{ precond.Host }

func (s RecordID) About() plan.About {
	return plan.About{Kind: "record-id", Host: s.ID, Title: "record the cluster ID", Why: "it stays the same when keys change"}
}

func (s RecordID) Need(c model.Cluster) error { return s.Reach(c) }

func (s RecordID) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Keyring.LacksID = false })
}

// Interim implements plan.Step. The file is written atomically.
func (s RecordID) Interim(*model.Cluster) {}

func (s RecordID) Do(ctx context.Context, e remote.Env) error {
	if e.Shared == nil {
		return remote.ErrNoKeys
	}
	return remote.Write(ctx, e, []host.File{e.Shared.IDFile(e.Goal.Layout.Own)})
}

// TakeKey copies the newest generation of a key to a control plane node that has an earlier one. A separate step restarts the components
// that read it.
type TakeKey struct {
	precond.Host
	key model.Key
	to  model.Generation
}

func (s TakeKey) About() plan.About {
	return plan.About{Kind: "take-" + s.key.String(), Host: s.ID, Title: "copy the " + s.key.String(),
		Why: "another control plane node has a newer generation"}
}

func (s TakeKey) Need(c model.Cluster) error { return s.Reach(c) }

func (s TakeKey) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if h.Keyring.Generations[s.key] < s.to {
			h.TakeKey(s.key, s.to)
		}
	})
}

// Interim implements plan.Step. A partly written key counts as an earlier generation.
func (s TakeKey) Interim(*model.Cluster) {}

func (s TakeKey) Do(ctx context.Context, e remote.Env) error {
	if e.Shared == nil {
		return remote.ErrNoKeys
	}
	return s.put(ctx, e, *e.Shared)
}

// apart is the minimum time between the start of a process and a change to a file, for an observation to tell which came first.
const apart = 2500 * time.Millisecond

func (s TakeKey) put(ctx context.Context, e remote.Env, keys pki.Shared) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	if !wait.Sleep(ctx, apart) {
		return ctx.Err()
	}
	files, err := keyFiles(ctx, e.Host, keys, s.key, e.Goal.Layout.PKI)
	if err != nil {
		return err
	}
	if err := remote.Write(ctx, e, files); err != nil {
		return err
	}
	return remote.RefreshCopies(ctx, e, h)
}

// keyFiles returns a key's files with the owner and mode that they have on a host, where an adopted API server may not run as root. A new
// file gets those of the service account key, which that server reads too.
func keyFiles(ctx context.Context, h host.Host, keys pki.Shared, key model.Key, at layout.PKI) ([]host.File, error) {
	files := keys.KeyFiles(key, at)
	if key == model.EncryptionKey {
		files[0].Path = at.SAKey
		if err := keepOwners(ctx, h, files); err != nil {
			return nil, err
		}
		files[0].Path = at.Encryption
	}
	return files, keepOwners(ctx, h, files)
}
