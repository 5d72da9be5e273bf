package history_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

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
			testenv.Until(t, patience, "old segments to expire", func() bool {
				var size int64
				for _, s := range r.catalog().Segments {
					size += s.Size
				}
				return size <= 1<<20
			})
			r.stop()
			same(t, "the overview", states(catalogOf(nil, r.config.Dir)), []string{history.NoSnapshot})
			for _, f := range testenv.Must(os.ReadDir(r.config.Dir)) {
				if mode := testenv.Must(f.Info()).Mode(); mode != 0o600 {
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
	r.config.Connect = func(context.Context, ...grpc.DialOption) (*etcd.Client, error) { return nil, errors.New("down") }
	waiting := record(t, r.config)
	testenv.Until(t, patience, "an attempt", func() bool { return waiting.status.Load().Problem == "down" })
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
	testenv.Until(t, patience, "the pause", func() bool { return strings.Contains(paused.status.Load().Problem, "left for etcd") })
	if paused.stop(); len(r.catalog().Segments) != before {
		t.Error("it wrote a segment into the reserve")
	}
}

func TestFullDisk(t *testing.T) {
	testenv.Root(t)
	dir := t.TempDir()
	testenv.Command(t, "mount", "-t", "tmpfs", "-o", "size=2m", "tmpfs", dir)
	t.Cleanup(func() { testenv.Check(t, exec.Command("umount", dir).Run()) })
	r := startRecording(t, func(c *history.Recorder) { c.Dir, c.SegmentBytes = dir, 4096 })
	filler := filepath.Join(dir, "filler")
	testenv.Check(t, os.WriteFile(filler, make([]byte, 1400<<10), 0o600))
	r.put("a", noise(900<<10)) // there is room for a segment of the usual size, but not for this one
	r.put("b", "1")
	testenv.Until(t, patience, "the failure", func() bool { return strings.Contains(r.status.Load().Problem, unix.ENOSPC.Error()) })
	testenv.Check(t, os.Remove(filler))
	caughtUp(t, dir)
	testenv.Until(t, patience, "the problem to clear", func() bool { return r.status.Load().Problem == "" })
	for _, s := range r.catalog().Segments {
		testenv.Check(t, s.Verify(t.Context()))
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
			testenv.Check(t, os.Truncate(filepath.Join(r.config.Dir, s.Name()), s.Size-2))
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
	testenv.Until(t, patience, "the failure", func() bool { return r.status.Load().UploadProblem == "offline" })
	for range 2 {
		r.put("a", "1")
		caughtUp(t, r.config.Dir)
		now := time.Now()
		offline.Store(false)
		testenv.Until(t, patience, "the upload", func() bool { s := r.status.Load(); return s.Uploaded.After(now) && s.UploadProblem == "" })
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

// After a long outage of the location, there are more segments than the recorder lists at once.
func TestLongBacklogExpiresAndIsUploadedInOrder(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	for n := range int64(1000) {
		at := now.Add(time.Duration(n-1000) * time.Minute)
		s := history.Segment{Sequence: n + 1, Timeline: "1", First: 2, Last: 1, From: at, To: at}
		testenv.Check(t, os.WriteFile(filepath.Join(dir, s.Name()), nil, 0o600))
	}
	testenv.Check(t, history.Expire(dir, 699*time.Minute))
	next := int64(301)
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	history.Upload(ctx, dir, func(_ context.Context, s history.Segment) error {
		if s.Sequence != next {
			t.Fatalf("it uploads segment %d, want %d", s.Sequence, next)
		}
		if next++; next > 1000 {
			stop()
		}
		return nil
	})
	if next <= 1000 {
		t.Errorf("the uploads ended before segment %d", next)
	}
}

func TestStepOfTheClockExpiresNoSegment(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	for n := range int64(60) {
		at := now.Add(time.Duration(n)*time.Minute).AddDate(int(n/50), 0, 0)
		s := history.Segment{Sequence: n + 1, Timeline: "1", First: 2, Last: 1, From: at, To: at}
		testenv.Check(t, os.WriteFile(filepath.Join(dir, s.Name()), nil, 0o600))
	}
	testenv.Check(t, history.Expire(dir, time.Hour))
	if left := len(testenv.Must(history.List(dir))); left != 60 {
		t.Errorf("%d of the last hour's 60 segments are left", left)
	}
}

func TestDamagedSegmentIsNotUploadedAndLeavesAGap(t *testing.T) {
	r := startRecording(t)
	for _, value := range []string{"1", "2", "3"} {
		r.put("a", value)
		caughtUp(t, r.config.Dir)
	}
	r.stop()
	all := r.catalog().Segments
	damaged, _ := lists.Find(all, func(s history.Segment) bool { return s.First == 3 && s.Last == 3 })
	testenv.WriteFile(t, filepath.Join(r.config.Dir, damaged.Name()), "x", 0o600)
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	uploaded := 0
	history.Upload(ctx, r.config.Dir, func(ctx context.Context, s history.Segment) error {
		if err := s.Verify(ctx); err != nil {
			return err
		} else if uploaded++; uploaded == len(all)-1 {
			stop()
		}
		return nil
	})
	if newest, _, err := history.Newest(r.config.Dir); err != nil || uploaded != len(all)-1 || newest.First != 3 {
		t.Errorf("uploaded %d of %d segments; the history starts after revision %d, want 3; %v", uploaded, len(all), newest.First, err)
	}
}

func TestReplayOnAFullDiskBlamesNoArchive(t *testing.T) {
	testenv.Root(t)
	dir := t.TempDir()
	testenv.Command(t, "mount", "-t", "tmpfs", "-o", "size=512k", "tmpfs", dir)
	t.Cleanup(func() { testenv.Check(t, exec.Command("umount", dir).Run()) })
	r := startRecording(t)
	r.put("a", noise(900<<10))
	caughtUp(t, r.config.Dir)
	_, err := history.Replay(t.Context(), testenv.Must(r.catalog().Choose(t.Context(), history.Point{})), filepath.Join(dir, "out.db"))
	if !errors.Is(err, unix.ENOSPC) || !strings.Contains(err.Error(), "TMPDIR") || strings.Contains(err.Error(), "no readable segment") {
		t.Errorf("got %v", err)
	}
	if left := testenv.Must(os.ReadDir(dir)); len(left) > 0 {
		t.Errorf("it left %v behind", left)
	}
}
