package history

import (
	"context"
	"encoding/binary"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/tempdir"
)

// Change is one write to one key.
type Change struct {
	Revision int64
	Key      string
	Deleted  bool
	// Value is as etcd stored it, so it may be encrypted. Segments have none for the keys that a replay drops, such as Events.
	Value          []byte
	CreateRevision int64
	Version        int64 // 1 for the write that created the key
	// It was written between these times, which are about a second apart unless the recorder was catching up. Both are zero for a
	// change that is known only from a snapshot.
	Earliest, Latest time.Time
}

// Precise reports whether Latest can be shown as the time of the change.
func (c Change) Precise() bool { return !c.Latest.IsZero() && c.Latest.Sub(c.Earliest) <= precision }

func changeOf(number int64, kv *mvccpb.KeyValue, deleted bool) Change {
	return Change{Revision: number, Key: string(kv.Key), Deleted: deleted, Value: kv.Value, CreateRevision: kv.CreateRevision,
		Version: kv.Version}
}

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
				c := changeOf(rev.number, ev.Kv, ev.Type == mvccpb.DELETE)
				c.Earliest, c.Latest = rev.earliest, rev.latest
				err = visit(c)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// SnapshotChanges visits the versions of the matching keys that a snapshot file holds, in order: every change since etcd's last
// compaction, and the version that each key had then.
func SnapshotChanges(file string, match func(key string) bool, visit func(Change) error) error {
	db, err := etcd.OpenDatabase(file)
	if err != nil {
		return err
	}
	defer db.Close()
	return db.Changes("", func(at []byte, kv *mvccpb.KeyValue, deleted bool) error {
		if !match(string(kv.Key)) {
			return nil
		}
		return visit(changeOf(int64(binary.BigEndian.Uint64(at)), kv, deleted))
	})
}
