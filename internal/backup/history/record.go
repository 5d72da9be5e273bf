package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime/debug"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/wait"
)

// Recorder configures Record. Only Dir and Connect are required. The functions may be called from different goroutines.
type Recorder struct {
	Dir string
	// Connect returns a client of the host's own member, with these options. It is called again after every failure.
	Connect func(context.Context, ...grpc.DialOption) (*etcd.Client, error)
	// Upload is called for each finished segment, oldest first, and again until it succeeds. It never delays the recording. If it
	// returns the error of Verify for a damaged segment, that is deleted.
	Upload func(context.Context, Segment) error
	// NeedBase is called when the history starts, or starts again after a gap. Nothing from then on can be recovered until there is
	// a snapshot of at least that revision. Newest gives the same information to another process.
	NeedBase func(revision int64)
	// Report is called when the status changes, and Say with each line for the log.
	Report func(Status)
	Say    func(string)

	MaxAge   time.Duration // of local segments; 0: unlimited
	MaxBytes int64         // of all local segments; 0: unlimited
	Reserve  int64         // recording pauses while fewer bytes are free; 0: DefaultReserve

	Every        time.Duration // the longest that a segment stays open; 0: 20 s
	SegmentBytes int64         // before compression; 0: 10 MiB
}

// DefaultReserve makes the recorder pause well before the timer's snapshots do, and those leave room for etcd.
const DefaultReserve = 2 * etcd.SpareDisk

// LimitMemory tunes the garbage collector for a process that only records. Whatever the backlog, that holds two responses of etcd, one
// page of segment names and one part of an upload; the rest is garbage at once. The limit leaves 40 of 64 MiB for the binary's pages.
func LimitMemory() {
	debug.SetGCPercent(40)
	debug.SetMemoryLimit(24 << 20)
}

// Status says how far a recorder has come.
type Status struct {
	Revision      int64     `json:"revision"`          // the last one on disk
	Recorded      time.Time `json:"recorded,omitzero"` // every change until then is on disk
	Uploaded      time.Time `json:"uploaded,omitzero"` // Upload has succeeded for every local segment until then
	Problem       string    `json:"problem,omitempty"` // why it is not recording
	UploadProblem string    `json:"uploadProblem,omitempty"`
}

const (
	// receiveWindow is how far etcd may send ahead. By default, gRPC lets that grow to 16 MiB while the recorder catches up.
	receiveWindow = 1 << 20
)

type recorder struct {
	Recorder
	spool    *spool
	wake     chan struct{} // for the uploader
	patience time.Duration // added to stallTime, after watches that stalled

	mutex  sync.Mutex
	status Status
}

// Record records all changes to etcd until ctx ends, and then finishes the open segment. It retries after any failure of etcd or
// the disk, and returns an error only if it cannot use its directory at all.
func Record(ctx context.Context, config Recorder) error {
	config.Every = cmp.Or(config.Every, 20*time.Second)
	config.SegmentBytes = cmp.Or(config.SegmentBytes, 10<<20)
	config.Reserve = cmp.Or(config.Reserve, DefaultReserve)
	r := &recorder{Recorder: config, wake: make(chan struct{}, 1)}
	var err error
	if r.spool, err = openSpool(config.Dir); err != nil {
		return err
	}
	defer r.spool.close()
	var uploads sync.WaitGroup
	defer uploads.Wait()
	if r.Upload != nil {
		uploads.Go(func() { r.upload(ctx) })
	}
	for {
		err := r.session(ctx)
		if ctx.Err() != nil {
			return nil
		}
		r.update(func(s *Status) { s.Problem = err.Error() })
		wait.Sleep(ctx, r.tick())
	}
}

// tick is the interval at which the recorder queries the current revision, and retries.
func (r *recorder) tick() time.Duration { return min(time.Second, r.Every/4) }

func (r *recorder) say(format string, args ...any) {
	if r.Say != nil {
		r.Say(fmt.Sprintf(format, args...))
	}
}

func (r *recorder) update(change func(*Status)) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	old := r.status
	change(&r.status)
	if p := r.status.Problem; p != old.Problem && p != "" {
		r.say("not recording: %s", p)
	} else if p != old.Problem {
		r.say("recording again")
	}
	if p := r.status.UploadProblem; p != old.UploadProblem && p != "" {
		r.say("could not upload a segment: %s", p)
	}
	if r.status != old && r.Report != nil {
		r.Report(r.status)
	}
}

// session records over one connection. It starts from what is on disk, so a failure and a restart take the same path.
func (r *recorder) session(ctx context.Context) error {
	if err := r.makeRoom(); err != nil {
		return err
	}
	at, err := r.spool.resume(ctx, r.say)
	if err != nil {
		return err
	}
	r.update(func(s *Status) { s.Revision, s.Recorded = at.Revision, at.Current })
	c, err := r.Connect(ctx, grpc.WithStaticStreamWindowSize(receiveWindow), grpc.WithStaticConnWindowSize(receiveWindow))
	if err != nil {
		return err
	}
	defer c.Close()
	now, err := currentRevision(ctx, c.Etcd)
	if err != nil {
		return err
	}
	timeline, why, err := continues(ctx, c.Etcd, at, now)
	if err != nil {
		return err
	}
	if why != "" {
		at = position{Timeline: timeline, Revision: now.revision, Seen: arrival(), Current: now.time}
		if err := r.spool.begin(at); err != nil {
			return err
		}
		if err := r.finish(at); err != nil {
			return err
		}
		if r.say("%s; the history starts at revision %d, and needs a new snapshot", why, at.Revision); r.NeedBase != nil {
			r.NeedBase(at.Revision)
		}
	}
	return (&watch{recorder: r, client: c.Etcd, at: at, marks: []mark{now}, ttls: map[int64]int64{}}).run(ctx)
}

// continues checks that etcd still has the revision at which the recording ended, with the same content. If not, it says why, and
// names the timeline on which to start again.
func continues(ctx context.Context, c *clientv3.Client, at position, now mark) (timeline, why string, err error) {
	if at.Timeline == "" {
		return now.cluster, "there are no earlier segments", nil
	}
	if old := clusterOf(at.Timeline); old != now.cluster {
		return now.cluster, fmt.Sprintf("etcd's cluster ID changed from %s to %s", old, now.cluster), nil
	}
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	got, err := c.Get(ctx, cmp.Or(string(at.Key), timerPrefix), clientv3.WithRev(at.Revision))
	switch {
	case errors.Is(err, rpctypes.ErrCompacted):
		return at.Timeline, fmt.Sprintf("gap: etcd compacted the revisions after %d before they were recorded", at.Revision), nil
	case errors.Is(err, rpctypes.ErrFutureRev):
	case err != nil:
		return "", "", fmt.Errorf("query etcd: %w", err)
	case at.Key == nil, at.Deleted && len(got.Kvs) == 0,
		!at.Deleted && len(got.Kvs) == 1 && got.Kvs[0].ModRevision == at.Revision && crc32.ChecksumIEEE(got.Kvs[0].Value) == at.Checksum:
		return at.Timeline, "", nil
	}
	return fmt.Sprintf("%s-%d", now.cluster, now.time.UnixMilli()),
		fmt.Sprintf("etcd no longer has revision %d as it was recorded, so its data was replaced", at.Revision), nil
}

// finish makes the open segment durable.
func (r *recorder) finish(at position) error {
	if err := r.spool.finish(at); err != nil {
		return err
	}
	r.update(func(s *Status) { s.Revision, s.Recorded = at.Revision, at.Current })
	select {
	case r.wake <- struct{}{}:
	default:
	}
	return nil
}

// mark is the result of a linearizable read: no revision above this one had been committed at that time. Unlike a watch's progress
// notification, it cannot come from a member that is cut off from the others.
type mark struct {
	cluster  string
	revision int64
	time     time.Time
}

func currentRevision(ctx context.Context, c *clientv3.Client) (mark, error) {
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	sent := time.Now().UTC().Truncate(time.Millisecond)
	got, err := c.Get(ctx, timerPrefix, clientv3.WithCountOnly())
	if err != nil {
		return mark{}, fmt.Errorf("query etcd: %w", err)
	}
	return mark{etcd.HexCluster(got.Header.ClusterId), got.Header.Revision, sent}, nil
}

// arrival is the current time, rounded up to the precision of a segment.
func arrival() time.Time { return time.Now().UTC().Truncate(time.Millisecond).Add(time.Millisecond) }
