package baseline

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// StoredOn returns the hosts that have a baseline of apply or rotate.
func StoredOn(ob *observe.Observation) []model.HostID {
	return lists.Where(ob.IDs(), func(id model.HostID) bool { return ob.Facts[id].HasBaseline && ob.Have.Hosts[id].Up() })
}

// Store writes a baseline to some of its hosts, so that a later run can compare with it. It only warns of a failure, because a host with
// a full disk can still be repaired.
func (c *Checker) Store(ctx context.Context, ob *observe.Observation, b *Baseline, ids []model.HostID) {
	c.onEach(ctx, ob, ids, "store what works now, so only this run can compare with it", func(ctx context.Context, h host.Host) error {
		return writeRecord(ctx, h, c.Path, b)
	})
}

// NoteEdit marks the stored baselines of a different cluster file than this run's, so that going back to theirs is a correction too.
func (c *Checker) NoteEdit(ctx context.Context, ob *observe.Observation) {
	c.onEach(ctx, ob, StoredOn(ob), "note this run's cluster file in "+c.Path, func(ctx context.Context, h host.Host) error {
		text, err := h.ReadFile(ctx, c.Path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}

		var b Baseline
		usable := json.Unmarshal(text, &b) == nil // Load reports damage
		if !usable || b.Edited || b.File == c.Engine.Source.Inputs {
			return nil
		}

		b.Edited = true
		return writeRecord(ctx, h, c.Path, &b)
	})
}

func writeRecord(ctx context.Context, h host.Host, path string, record any) error {
	text, err := json.Marshal(record)
	if err != nil {
		return err
	}
	_, err = h.WriteFiles(ctx, []host.File{{Path: path, Content: text, Mode: 0o600, NoBackup: true}})
	return err
}

func removeFiles(ctx context.Context, h host.Host, paths ...string) error {
	_, err := host.Output(ctx, h, host.Script{What: "remove the record", Text: `rm -f "$@"`, Args: paths})
	return err
}

// Remove undoes Store.
func (c *Checker) Remove(ctx context.Context, ob *observe.Observation, ids []model.HostID) {
	c.onEach(ctx, ob, ids, "remove "+c.Path+", so the next run repeats the comparison", func(ctx context.Context, h host.Host) error {
		return removeFiles(ctx, h, c.Path)
	})
}

// Load returns the baseline that a host has stored, or nil if it has none that is usable.
func (c *Checker) Load(ctx context.Context, ob *observe.Observation, id model.HostID) (*Baseline, error) {
	ctx, cancel := limits.With(ctx, limits.Inspect)
	defer cancel()
	text, err := c.host(ob, id).ReadFile(ctx, c.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var b Baseline
	if json.Unmarshal(text, &b) != nil || !slices.Contains(b.Hosts, id) {
		c.Engine.Say("warning: %s: ignoring %s, which is damaged or from another host", id, c.Path)
		c.Remove(ctx, ob, []model.HostID{id})
		return nil, nil
	}
	c.changed = lists.Add(c.changed, b.Changed...)
	return &b, nil
}

// LoadAll returns the baselines of some hosts, one for each batch. A host may have been unreachable during NoteEdit, so any copy counts.
func (c *Checker) LoadAll(ctx context.Context, ob *observe.Observation, ids []model.HostID) (all []*Baseline, err error) {
	for _, id := range ids {
		b, err := c.Load(ctx, ob, id)
		batch := slices.IndexFunc(all, func(other *Baseline) bool { return slices.Contains(other.Hosts, id) })
		switch {
		case err != nil && batch < 0:
			return nil, err
		case b == nil:
		case batch < 0:
			all = append(all, b)
		case b.Edited && b.File == all[batch].File:
			all[batch].Edited = true
		}
	}
	return all, nil
}

// onEach skips the hosts that are unreachable.
func (c *Checker) onEach(ctx context.Context, ob *observe.Observation, ids []model.HostID, what string,
	do func(context.Context, host.Host) error) {
	limited, cancel := limits.With(ctx, limits.Inspect)
	defer cancel()
	ids = lists.Where(ids, func(id model.HostID) bool { return ob.Have.Hosts[id].Up() })

	host.Each(ids, func(_ int, id model.HostID) {
		if err := do(limited, c.host(ob, id)); err != nil && ctx.Err() == nil {
			c.Engine.Say("warning: %s: could not %s: %s", id, what, host.Reason(err, string(id)))
		}
	})
}
