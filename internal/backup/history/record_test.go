package history_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/testenv"
)

// recording is an etcd member with a recorder and a base.
type recording struct {
	*member
	*running
	config history.Recorder
	first  history.Base
}

func startRecording(t *testing.T, change ...func(*history.Recorder)) *recording {
	t.Parallel()
	r := &recording{member: startEtcd(t)}
	r.config = recorderOf(t.TempDir(), r.url)
	for _, f := range change {
		f(&r.config)
	}
	r.resume()
	r.first = r.base()
	return r
}

func (r *recording) resume() {
	r.running = record(r.t, r.config)
	caughtUp(r.t, r.config.Dir)
}

func (r *recording) catalog(more ...history.Base) history.Catalog {
	return catalogOf(append(more, r.first), r.config.Dir)
}

func states(c history.Catalog) (all []string) {
	for _, s := range c.Spans() {
		all = append(all, s.State)
	}
	return all
}

func noise(n int) string {
	data := make([]byte, n)
	rand.Read(data)
	return string(data)
}

func TestTimes(t *testing.T) {
	r := startRecording(t)
	before := r.put("a", "1")
	caughtUp(t, r.config.Dir)
	between := time.Now()
	r.put("a", "2")
	caughtUp(t, r.config.Dir)

	r.stop()
	down := r.put("a", "3")
	time.Sleep(2500 * time.Millisecond) // more than the normal uncertainty
	unknown := time.Now()
	r.put("a", "4")
	r.resume()
	idle := time.Now()
	caughtUp(t, r.config.Dir)

	for _, tc := range []struct {
		at      time.Time
		want    int64
		warning string
	}{{between, before, ""}, {unknown, down - 1, "recorded late"}, {idle, down + 1, ""}} {
		p := must(r.catalog().Choose(t.Context(), history.Point{Time: tc.at}))
		if got := strings.Join(p.Warnings, ""); p.Revision != tc.want || !strings.Contains(got, tc.warning) || tc.warning == "" && got != "" {
			t.Errorf("got revision %d and %q, want %d and %q", p.Revision, got, tc.want, tc.warning)
		}
	}
	refused(t, r.catalog(), history.Point{Time: time.Now().Add(time.Hour)}, "the history ends before that")
	refused(t, r.catalog(), history.Point{Time: time.Now().Add(-time.Hour)}, "the history starts after that")

	var precise []bool
	check(t, r.catalog().Ranges()[0].Changes(t.Context(), down-1, func(string) bool { return true }, func(c history.Change) error {
		precise = append(precise, c.Precise())
		return nil
	}))
	if !slices.Equal(precise, []bool{false, false}) {
		t.Errorf("of the two changes that were recorded late, these claim to be precise: %v", precise)
	}
}

func TestCompactionMakesAGap(t *testing.T) {
	r := startRecording(t)
	kept := r.put("a", "1")
	caughtUp(t, r.config.Dir)
	r.stop()
	during := time.Now()
	must(r.Compact(t.Context(), r.put("a", "2"))) // the next revision exists, but compaction may have removed a part of it
	r.put("a", "3")
	r.resume()
	last := r.put("a", "4")
	caughtUp(t, r.config.Dir)
	if n := r.bases.Load(); n != 1 {
		t.Errorf("it asked for %d bases after the gap", n)
	}
	same(t, "the overview", states(r.catalog()), []string{history.Recoverable, history.Gap, history.NoSnapshot})
	refused(t, r.catalog(), history.Point{Time: during}, "falls into a gap")
	refused(t, r.catalog(), history.Point{Revision: last}, "no snapshot")
	if p := must(r.catalog().Choose(t.Context(), history.Point{})); p.Revision != kept || len(p.Warnings) != 1 {
		t.Errorf("the latest point is %d with the warnings %q, want %d and one", p.Revision, p.Warnings, kept)
	}
	same(t, "the replay from a new base", fileState(replayed(t, r.catalog(r.base()), history.Point{})), r.state(0))
}

// etcdutl gives a restored cluster its old ID unless the token changes, and by default reuses its revisions.
func TestRestoreStartsATimeline(t *testing.T) {
	for name, tc := range map[string]struct {
		writes int
		flags  []string
	}{"new ID": {5, []string{"--initial-cluster-token=new"}}, "same ID, behind": {1, nil}, "same ID, ahead": {5, nil}} {
		t.Run(name, func(t *testing.T) {
			r := startRecording(t)
			for range 3 {
				r.put("a", "old")
			}
			caughtUp(t, r.config.Dir)
			then, old := time.Now(), r.state(0)
			caughtUp(t, r.config.Dir)
			r.stop()
			r.kill()
			r.restore(r.first.Name, tc.flags...)
			for range tc.writes {
				r.put("b", "new")
			}
			r.resume()
			base := r.base()
			r.put("b", "newer")
			caughtUp(t, r.config.Dir)
			c := r.catalog(base)
			if !slices.Contains(states(c), history.NewTimeline) || r.bases.Load() != 1 {
				t.Fatalf("it asked for %d bases, and has\n%s", r.bases.Load(), history.SpansText(c.Spans()))
			}
			same(t, "the old timeline", fileState(replayed(t, c, history.Point{Time: then})), old)
			same(t, "the new timeline", fileState(replayed(t, c, history.Point{})), r.state(0))
		})
	}
}

func TestLeaderChangeAndRestart(t *testing.T) {
	t.Parallel()
	all := []*member{newMember(t, newest(t)), newMember(t, newest(t)), newMember(t, newest(t))}
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	for _, m := range all {
		m.flags = append(m.flags, "--heartbeat-interval=50", "--election-timeout=500")
		m.start(all...)
	}
	var recorders []*running
	for i, m := range all {
		recorders = append(recorders, record(t, recorderOf(dirs[i], m.ready().url)))
		caughtUp(t, dirs[i])
	}
	base := all[0].base()
	leader := max(0, slices.IndexFunc(all, func(m *member) bool {
		status := must(m.Status(t.Context(), m.url))
		return status.Leader == status.Header.MemberId
	}))
	other := all[(leader+1)%3]
	other.put("a", "before")
	all[leader].kill()
	other.ready().put("a", "during")
	all[leader].start(all...).ready().put("b", "after")
	for i, dir := range dirs {
		caughtUp(t, dir)
		same(t, "one member's history", fileState(replayed(t, catalogOf([]history.Base{base}, dir), history.Point{})), other.state(0))
		if n := recorders[i].bases.Load(); n != 1 {
			t.Errorf("recorder %d asked for %d bases", i, n)
		}
	}
	same(t, "all members' history", fileState(replayed(t, catalogOf([]history.Base{base}, dirs...), history.Point{})), other.state(0))

	// A member without quorum cannot know that nothing changes, so its history must not grow.
	all[1].kill()
	all[2].kill()
	cut := time.Now()
	time.Sleep(500 * time.Millisecond)
	recorders[0].stop()
	if r, _, _ := history.Newest(dirs[0]); r.To.After(cut) {
		t.Errorf("the history reaches %s beyond the loss of quorum", r.To.Sub(cut))
	}
}

func TestOtherLeasesSurvive(t *testing.T) {
	r := startRecording(t)
	old := must(r.Grant(t.Context(), 5000)).ID
	r.put("/network/old", "a", clientv3.WithLease(old))
	base := r.base()
	fresh, short := must(r.Grant(t.Context(), 7000)).ID, must(r.Grant(t.Context(), 900)).ID
	r.put("/network/new", "b", clientv3.WithLease(fresh))
	r.put("/prefix/events/default/x", "c", clientv3.WithLease(short))
	caughtUp(t, r.config.Dir)
	file, result, err := replay(t, r.catalog(base), history.Point{})
	if check(t, err); result.Keys != 2 || result.Dropped != 1 {
		t.Errorf("got %+v", result)
	}
	restored := newMember(t, r.version).restore(file)
	for id, want := range map[clientv3.LeaseID]string{old: "5000 [/network/old]", fresh: "7000 [/network/new]", short: "0 []"} {
		lease := must(restored.TimeToLive(t.Context(), id, clientv3.WithAttachedKeys()))
		if got := fmt.Sprintf("%d %s", lease.GrantedTTL, lease.Keys); got != want {
			t.Errorf("got the lease %s, want %s", got, want)
		}
	}
}

func TestRetention(t *testing.T) {
	for name, limit := range map[string]func(*history.Recorder){
		"size": func(c *history.Recorder) { c.MaxBytes = 1 << 20 },
		"age":  func(c *history.Recorder) { c.MaxAge = 200 * time.Millisecond },
	} {
		t.Run(name, func(t *testing.T) {
			r := startRecording(t, limit)
			for range 12 {
				r.put("a", noise(200<<10))
			}
			caughtUp(t, r.config.Dir)
			eventually(t, "old segments to expire", func() bool {
				var size int64
				for _, s := range r.catalog().Segments {
					size += s.Size
				}
				return size <= 1<<20
			})
			r.stop()
			same(t, "the overview", states(catalogOf(nil, r.config.Dir)), []string{history.NoSnapshot})
			for _, f := range must(os.ReadDir(r.config.Dir)) {
				if mode := must(f.Info()).Mode(); mode != 0o600 {
					t.Errorf("%s has mode %s", f.Name(), mode)
				}
			}
		})
	}
}

func TestNothingExpiresWhileEtcdIsDown(t *testing.T) {
	r := startRecording(t)
	r.put("a", "1")
	caughtUp(t, r.config.Dir)
	r.stop()
	r.kill()
	before := r.catalog()
	r.config.MaxAge = time.Since(before.Segments[0].To)
	r.config.Connect = func(context.Context) (*etcd.Client, error) { return nil, errors.New("down") }
	waiting := record(t, r.config)
	eventually(t, "an attempt", func() bool { return waiting.status.Load().Problem == "down" })
	if n := len(r.catalog().Segments); n != len(before.Segments) {
		t.Errorf("%d of %d segments are left", n, len(before.Segments))
	}
}

func TestPausesBeforeTheDiskIsFull(t *testing.T) {
	r := startRecording(t)
	r.stop()
	before := len(r.catalog().Segments)
	r.put("a", "1")
	r.config.Reserve = 1 << 60
	paused := record(t, r.config)
	eventually(t, "the pause", func() bool { return strings.Contains(paused.status.Load().Problem, "left for etcd") })
	if paused.stop(); len(r.catalog().Segments) != before {
		t.Error("it wrote a segment into the reserve")
	}
}

func TestFullDisk(t *testing.T) {
	testenv.Root(t)
	dir := t.TempDir()
	testenv.Command(t, "mount", "-t", "tmpfs", "-o", "size=2m", "tmpfs", dir)
	t.Cleanup(func() { check(t, exec.Command("umount", dir).Run()) })
	r := startRecording(t, func(c *history.Recorder) { c.Dir, c.SegmentBytes = dir, 4096 })
	filler := filepath.Join(dir, "filler")
	check(t, os.WriteFile(filler, make([]byte, 1400<<10), 0o600))
	r.put("a", noise(900<<10)) // there is room for a segment of the usual size, but not for this one
	r.put("b", "1")
	eventually(t, "the failure", func() bool { return strings.Contains(r.status.Load().Problem, unix.ENOSPC.Error()) })
	check(t, os.Remove(filler))
	caughtUp(t, dir)
	eventually(t, "the problem to clear", func() bool { return r.status.Load().Problem == "" })
	for _, s := range r.catalog().Segments {
		check(t, s.Verify(t.Context()))
	}
	same(t, "the replay", fileState(replayed(t, r.catalog(), history.Point{})), r.state(0))
}

func TestTornLastSegmentIsRecordedAgain(t *testing.T) {
	r := startRecording(t)
	written := r.put("a", "1")
	caughtUp(t, r.config.Dir)
	r.stop()
	for _, s := range r.catalog().Segments {
		if s.Last >= written {
			check(t, os.Truncate(filepath.Join(r.config.Dir, s.Name()), s.Size-2))
		}
	}
	r.resume()
	same(t, "the replay", fileState(replayed(t, r.catalog(), history.Point{})), r.state(0))
	if err := history.Record(t.Context(), r.config); err == nil || !strings.Contains(err.Error(), "another recorder") {
		t.Errorf("a second recorder in the directory: %v", err)
	}
}

func TestUploadsAreRetriedInOrder(t *testing.T) {
	var offline atomic.Bool
	var mutex sync.Mutex
	var uploaded []int64
	offline.Store(true)
	r := startRecording(t, func(c *history.Recorder) {
		c.Upload = func(ctx context.Context, s history.Segment) error {
			if offline.Load() {
				return errors.New("offline")
			}
			mutex.Lock()
			defer mutex.Unlock()
			uploaded = append(uploaded, s.Sequence)
			return s.Verify(ctx)
		}
	})
	eventually(t, "the failure", func() bool { return r.status.Load().UploadProblem == "offline" })
	for range 2 {
		r.put("a", "1")
		caughtUp(t, r.config.Dir)
		now := time.Now()
		offline.Store(false)
		eventually(t, "the upload", func() bool { s := r.status.Load(); return s.Uploaded.After(now) && s.UploadProblem == "" })
		r.stop()
		r.resume()
	}
	r.stop()
	for i, sequence := range uploaded {
		if sequence != int64(i+1) {
			t.Fatalf("it uploaded the segments %v", uploaded)
		}
	}
}
