package history

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/client/etcd"
)

// Result describes a snapshot that Replay wrote.
type Result struct {
	Base     Base // with the revision that its file has
	Revision int64
	Time     time.Time // the moment that it shows, which is also the file's modification time
	Keys     int
	Dropped  int      // Events, the API servers' addresses and the maintenance timer's keys
	Warnings []string // about bases and segments that were unusable, and for which others were used
}

// Replay writes the plan's revision to an ordinary snapshot file of mode 0600, which it replaces only on success. It starts from the
// newest usable base. The same base and revision always give the same bytes. Temporary files are kept next to the result. Memory
// use depends on the number of keys, but not on their values.
func Replay(ctx context.Context, p Plan, file string) (Result, error) {
	var failures []error
	for _, base := range slices.Backward(p.Range.Bases) {
		if base.Revision > p.Revision {
			continue
		}
		result, err := replayFrom(ctx, p, base, file)
		if err == nil {
			for _, failure := range failures {
				result.Warnings = append(result.Warnings, failure.Error())
			}
			return result, nil
		}
		if isFull(err) {
			return Result{}, fmt.Errorf("could not rebuild revision %d: %w; free up space, or set TMPDIR to a directory with room for twice "+
				"the snapshot", p.Revision, err)
		}
		if failures = append(failures, err); ctx.Err() != nil || !errors.As(err, new(baseError)) {
			break
		}
	}
	if len(failures) == 0 {
		failures = append(failures, errors.New("there is no snapshot from before it"))
	}
	return Result{}, fmt.Errorf("rebuild revision %d: %w", p.Revision, errors.Join(failures...))
}

// baseError means that an older base may still work.
type baseError struct{ error }

func (e baseError) Unwrap() error { return e.error }

// BrokenError means that the segments that hold any of the revisions First to Last cannot be replayed. What precedes them may still work.
type BrokenError struct {
	First, Last int64
	Err         error
}

func (e BrokenError) Error() string { return e.Err.Error() }
func (e BrokenError) Unwrap() error { return e.Err }

// keyState is what the segments say about one key.
type keyState struct {
	// What the base must have, by the key's first change. A version of 0 means no such key, and anyVersion any.
	version, created int64
	// Its last change after the base, if any.
	revision int64
	deleted  bool
}

const anyVersion = -1

// keyID stands for a key in memory, whatever its length.
type keyID [16]byte

func idOf(key []byte) keyID {
	sum := sha256.Sum256(key)
	return keyID(sum[:])
}

type replay struct {
	Result
	db       *etcd.Database
	segments verified
	changed  map[keyID]keyState
	leases   map[int64]int64 // the TTLs of those that the result's keys use; 0: unknown
	out      *output
}

func replayFrom(ctx context.Context, p Plan, base Base, file string) (Result, error) {
	dir := filepath.Join(filepath.Dir(file), "."+filepath.Base(file)+".partial")
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil { // a killed run leaves it behind
		return Result{}, err
	}
	defer os.RemoveAll(dir)
	r := &replay{changed: map[keyID]keyState{}, leases: map[int64]int64{}}
	r.Result = Result{Base: base, Revision: p.Revision, Time: base.Time}
	path, err := base.Open(ctx, dir)
	if err == nil {
		r.db, err = OpenBase(path)
	}
	if isFull(err) {
		return Result{}, err
	} else if errors.As(err, new(StorageVersionError)) {
		return Result{}, fmt.Errorf("snapshot %s: %w", base.Name, err)
	} else if err != nil {
		return Result{}, r.unusable(err)
	}
	defer r.db.Close()
	if r.Base.Revision = r.db.Revision; r.db.Revision > p.Revision || r.db.Revision < p.Range.First {
		return Result{}, r.unusable(fmt.Errorf("it is at revision %d, not %d", r.db.Revision, base.Revision))
	}
	if r.segments, err = p.Range.download(ctx, dir, r.db.Revision, p.Revision); err != nil {
		return Result{}, err
	}
	for _, problem := range r.segments.problems {
		r.Warnings = append(r.Warnings, problem.Error())
	}
	if err := r.index(ctx); err != nil {
		return Result{}, err
	}
	if r.out, err = newOutput(filepath.Join(dir, "replay.db")); err != nil {
		return Result{}, err
	}
	defer r.out.close()
	for _, step := range []func(context.Context) error{r.copyBase, r.copyChanges, r.copyBuckets} {
		if err := step(ctx); err != nil {
			return Result{}, err
		}
	}
	if !p.Time.IsZero() {
		r.Time = p.Time
	}
	return r.Result, r.out.finish(file, r.Time)
}

func (r *replay) unusable(err error) error {
	return baseError{fmt.Errorf("snapshot %s is not usable: %w", r.Base.Name, err)}
}

// events visits the changes from a revision up to the target.
func (r *replay) events(ctx context.Context, first int64, visit func(number int64, ev *mvccpb.Event, ttl int64) error) error {
	return r.segments.each(ctx, first, r.Revision, func(rev *revision) error {
		r.Time = rev.latest
		for _, e := range rev.events {
			ev, err := e.decode()
			if err == nil {
				err = visit(rev.number, ev, e.ttl)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// index finds the last change of each key, and what each implies about the base. That includes the base's own revision, if it
// was recorded.
func (r *replay) index(ctx context.Context) error {
	first := r.db.Revision + 1
	if slices.ContainsFunc(r.segments.segments, func(s Segment) bool { return s.First < first }) {
		first--
	}
	return r.events(ctx, first, func(number int64, ev *mvccpb.Event, _ int64) error {
		id, deleted := idOf(ev.Kv.Key), ev.Type == mvccpb.DELETE
		state, known := r.changed[id]
		switch {
		case number == r.db.Revision:
			r.changed[id] = keyState{version: ev.Kv.Version, created: ev.Kv.CreateRevision}
			return nil
		case known:
		case deleted:
			state.version = anyVersion
		default:
			state.version, state.created = ev.Kv.Version-1, ev.Kv.CreateRevision
		}
		state.revision, state.deleted = number, deleted
		r.changed[id] = state
		return nil
	})
}

// copyBase copies the keys that no segment changes, and verifies that the segments continue from this base.
func (r *replay) copyBase(ctx context.Context) error {
	missing := 0
	for _, state := range r.changed {
		if state.version != 0 {
			missing++
		}
	}
	foreign := func(evidence string) error {
		return BrokenError{r.db.Revision, r.db.Revision + 1, r.unusable(fmt.Errorf("the recorded changes do not continue from it, so it "+
			"comes from another cluster or timeline (%s)", evidence))}
	}
	err := r.db.Live("", func(kv *mvccpb.KeyValue) error {
		state, known := r.changed[idOf(kv.Key)]
		if known && state.version != anyVersion && (state.version != kv.Version || state.created != kv.CreateRevision) {
			return foreign(fmt.Sprintf("key %q differs", kv.Key))
		}
		if known {
			missing--
		}
		if err := ctx.Err(); err != nil || state.revision != 0 {
			return err
		}
		return r.put(kv, 0)
	})
	if err == nil && missing > 0 {
		return foreign(fmt.Sprintf("missing keys: %d", missing))
	}
	return err
}

func (r *replay) copyChanges(ctx context.Context) error {
	err := r.events(ctx, r.db.Revision+1, func(number int64, ev *mvccpb.Event, ttl int64) error {
		if state := r.changed[idOf(ev.Kv.Key)]; state.revision != number || state.deleted || ev.Type == mvccpb.DELETE {
			return nil
		}
		return r.put(ev.Kv, ttl)
	})
	if err != nil {
		return err
	}
	return r.out.reach(r.Revision)
}

func (r *replay) put(kv *mvccpb.KeyValue, ttl int64) error {
	if dropped(kv) {
		r.Dropped++
		return nil
	}
	if r.Keys++; kv.Lease != 0 {
		r.leases[kv.Lease] = max(r.leases[kv.Lease], ttl)
	}
	return r.out.putKey(kv)
}
