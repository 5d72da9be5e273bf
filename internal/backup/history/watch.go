package history

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/limits"
)

const (
	// stallTime is how long the watch may deliver nothing although etcd has later revisions.
	stallTime = 30 * time.Second
	// maxRemembered bounds the marks and lease TTLs that are held in memory.
	maxRemembered = 1024
)

// watch copies one watch stream into segments. It uses gRPC directly, because clientv3 buffers without limit and joins fragments in
// memory. Here etcd can send no faster than the disk takes it.
type watch struct {
	*recorder
	client   *clientv3.Client
	at       position  // the last complete revision
	partial  *position // the revision of which more events may follow
	marks    []mark    // those that the stream has not reached yet
	ttls     map[int64]int64
	progress time.Time // when the stream last delivered something, or had nothing to deliver
}

// result carries a value or an error from a goroutine.
type result[T any] struct {
	value T
	err   error
}

// produce sends the results of next to a channel, without buffering, until ctx ends.
func produce[T any](ctx context.Context, next func() (T, error)) <-chan result[T] {
	out := make(chan result[T])
	go func() {
		for ctx.Err() == nil {
			value, err := next()
			select {
			case out <- result[T]{value, err}:
			case <-ctx.Done():
			}
		}
	}()
	return out
}

func (w *watch) run(ctx context.Context) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(w.client.ActiveConnection()).Watch(ctx, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err == nil {
		err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
			Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: w.at.Revision + 1, Fragment: true}}})
	}
	if err != nil {
		return fmt.Errorf("watch etcd: %w", err)
	}
	if err := w.spool.begin(w.at); err != nil {
		return err
	}
	defer func() {
		if w.spool.empty(w.at) {
			w.spool.discard()
		} else if failed := w.finish(w.at); failed != nil {
			err = failed
		}
	}()
	responses := produce(ctx, stream.Recv)
	marks := produce(ctx, func() (mark, error) { time.Sleep(w.tick()); return currentRevision(ctx, w.client) })
	due := time.NewTicker(w.Every)
	defer due.Stop()
	w.progress = time.Now()
	for overdue := false; err == nil; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case got := <-responses:
			if got.err != nil {
				return fmt.Errorf("watch etcd: %w", got.err)
			}
			err = w.receive(ctx, got.value)
		case got := <-marks:
			err = w.note(got.value, got.err)
		case <-due.C:
			overdue = true
		}
		if overdue && err == nil && w.partial == nil {
			overdue, err = false, w.cut()
		}
	}
	return err
}

// note takes the result of a query for the current revision. A failed one, as during an election, does not end the watch.
func (w *watch) note(m mark, err error) error {
	switch {
	case err != nil:
		w.update(func(s *Status) { s.Problem = err.Error() })
		if time.Since(w.progress) > stallTime {
			return err
		}
		return nil
	case m.cluster != clusterOf(w.at.Timeline):
		return errors.New("etcd's cluster ID changed")
	case m.revision <= w.at.Revision:
		w.progress, w.patience = time.Now(), 0
	case time.Since(w.progress) > stallTime+w.patience:
		w.patience += stallTime // etcd can take minutes to split a huge response into fragments, and starts again for every watch
		return fmt.Errorf("etcd is at revision %d, but its watch has delivered nothing after %d", m.revision, w.at.Revision)
	}
	w.marks = append(w.marks[:min(len(w.marks), maxRemembered)], m)
	w.applyMarks()
	if w.spool.finished { // so a disk that fails every time is not reported as recovered in between
		w.update(func(s *Status) { s.Problem = "" })
	}
	return nil
}

func (w *watch) applyMarks() {
	for len(w.marks) > 0 && w.marks[0].revision <= w.at.Revision {
		w.at.Current, w.marks = w.marks[0].time, w.marks[1:]
	}
}

func (w *watch) receive(ctx context.Context, response *pb.WatchResponse) error {
	switch {
	case response.CompactRevision != 0:
		return fmt.Errorf("etcd compacted up to revision %d while the recorder was at %d", response.CompactRevision, w.at.Revision)
	case response.Canceled:
		return fmt.Errorf("etcd canceled the watch: %s", response.CancelReason)
	case etcd.HexCluster(response.Header.GetClusterId()) != clusterOf(w.at.Timeline):
		return errors.New("etcd's cluster ID changed")
	}
	w.progress = time.Now()
	w.applyMarks()
	seen := arrival()
	for _, ev := range response.Events {
		if w.partial != nil && ev.Kv.ModRevision != w.partial.Revision {
			if err := w.complete(); err != nil {
				return err
			}
		}
		if err := w.write(ctx, ev, seen); err != nil {
			return err
		}
	}
	if w.partial != nil && !response.Fragment {
		return w.complete()
	}
	return nil
}

func (w *watch) write(ctx context.Context, ev *mvccpb.Event, seen time.Time) error {
	if w.partial == nil {
		if ev.Kv.ModRevision != w.at.Revision+1 { // every revision changes a key, so a watch on all keys skips none
			return fmt.Errorf("etcd's watch delivered revision %d after %d", ev.Kv.ModRevision, w.at.Revision)
		}
		w.partial = &position{Timeline: w.at.Timeline, Revision: ev.Kv.ModRevision, Seen: seen}
		w.spool.revision(w.partial.Revision, w.at.Current, seen)
	}
	w.partial.Key, w.partial.Deleted, w.partial.Checksum = ev.Kv.Key, ev.Type == mvccpb.DELETE, crc32.ChecksumIEEE(ev.Kv.Value)
	var ttl int64
	if dropped(ev.Kv) {
		ev.Kv.Value = nil
	} else if ev.Kv.Lease != 0 {
		var err error
		if ttl, err = w.ttl(ctx, ev.Kv.Lease); err != nil {
			return err
		}
	}
	w.spool.event(ev, ttl)
	return w.spool.err
}

// ttl queries the TTL with which a lease was granted, because a watch does not report grants.
func (w *watch) ttl(ctx context.Context, lease int64) (int64, error) {
	if ttl, ok := w.ttls[lease]; ok {
		return ttl, nil
	}
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	got, err := w.client.TimeToLive(ctx, clientv3.LeaseID(lease))
	if err != nil {
		return 0, fmt.Errorf("query etcd's lease %x: %w", lease, err)
	}
	if len(w.ttls) >= maxRemembered {
		clear(w.ttls)
	}
	w.ttls[lease] = got.GrantedTTL
	return got.GrantedTTL, nil
}

func (w *watch) complete() error {
	w.partial.Current = w.at.Current
	w.at, w.partial = *w.partial, nil
	w.applyMarks()
	if w.spool.size >= w.SegmentBytes {
		return w.cut()
	}
	return nil
}

// cut starts a new segment. It is only called between revisions.
func (w *watch) cut() error {
	if w.spool.empty(w.at) {
		return nil
	}
	if err := w.finish(w.at); err != nil {
		return err
	}
	if err := w.makeRoom(); err != nil {
		return err
	}
	return w.spool.begin(w.at)
}
