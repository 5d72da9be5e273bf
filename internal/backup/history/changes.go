package history

import (
	"context"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/util/tempdir"
)

// Change is one write to one key.
type Change struct {
	Revision int64
	Key      string
	Deleted  bool
	// Value is as etcd stored it, so it may be encrypted. Segments have none for the keys that a replay drops, such as Events.
	Value   []byte
	Version int64 // 1 for the write that created the key
	// It was written between these times, which are about a second apart unless the recorder was catching up.
	Earliest, Latest time.Time
}

// Precise reports whether Latest can be shown as the time of the change.
func (c Change) Precise() bool { return c.Latest.Sub(c.Earliest) <= precision }

// Changes visits the recorded changes after a revision (0: all) to the keys that match, in order. It needs no base.
func (r Range) Changes(ctx context.Context, after int64, match func(key string) bool, visit func(Change) error) error {
	dir, err := tempdir.New()
	if err != nil {
		return err
	}
	defer dir.Close()
	first := max(after, r.First) + 1
	local, err := r.download(ctx, dir.Path, first, r.Last)
	if err != nil {
		return err
	}
	return local.each(ctx, first, r.Last, func(rev *revision) error {
		for _, e := range rev.events {
			ev, err := e.decode()
			if err == nil && match(string(ev.Kv.Key)) {
				err = visit(Change{Revision: rev.number, Key: string(ev.Kv.Key), Deleted: ev.Type == mvccpb.DELETE, Value: ev.Kv.Value,
					Version: ev.Kv.Version, Earliest: rev.earliest, Latest: rev.latest})
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}
