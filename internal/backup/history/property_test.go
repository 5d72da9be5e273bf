package history_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/testenv"
)

// TestReplayEqualsEtcd writes at random while two recorders are killed at random. Every sampled revision must replay to exactly what
// etcd had, unless the test compacted it away while both were down; then it must be refused.
func TestReplayEqualsEtcd(t *testing.T) {
	for _, version := range append(artifacttest.EtcdMinors(t), artifacttest.OldEtcd[:2]...) {
		for _, seed := range testenv.Seeds(t, 1, 10) {
			t.Run(fmt.Sprintf("%s/%d", version.Etcd, seed), func(t *testing.T) {
				t.Parallel()
				m := newMember(t, version)
				m.flags = append(m.flags, "--max-request-bytes=65536") // so that small transactions are fragmented too
				w := &world{member: m.start().ready(), Rand: rand.New(rand.NewPCG(seed, 39)), states: map[int64][]string{}, last: 1}
				w.run()
				w.verify()
			})
		}
	}
}

type world struct {
	*member
	*rand.Rand
	dirs            [2]string
	recorders       [2]process
	bases           []history.Base
	leases          []clientv3.LeaseID
	last, compacted int64
	states          map[int64][]string // as etcd served them
	lost            [2]int64           // the revisions between these, exclusively
}

func (w *world) run() {
	for i := range w.dirs {
		w.dirs[i] = w.t.TempDir()
		w.recorders[i] = spawnRecorder(w.t, w.dirs[i], w.url)
	}
	w.newBase()
	steps := 250
	if testenv.Long {
		steps = 1000
	}
	for step := range steps {
		switch n := w.IntN(100); {
		case step == steps*2/3:
			w.gap()
		case n < 3:
			i := w.IntN(len(w.dirs))
			time.Sleep(time.Duration(w.IntN(80)) * time.Millisecond)
			w.write()
			w.recorders[i].kill()
			w.recorders[i] = spawnRecorder(w.t, w.dirs[i], w.url)
		case n < 6:
			w.compact(min(w.onDisk(0), w.onDisk(1)))
		case n < 7:
			w.bases = append(w.bases, w.base())
		default:
			w.write()
		}
	}
	w.states[w.last] = lasting(w.state(w.last))
	for i, dir := range w.dirs {
		caughtUp(w.t, dir)
		w.recorders[i].kill()
	}
}

func (w *world) newBase() {
	for _, dir := range w.dirs {
		caughtUp(w.t, dir)
	}
	w.bases = append(w.bases, w.base())
}

func (w *world) onDisk(i int) int64 {
	r, _, err := history.Newest(w.dirs[i])
	testenv.Check(w.t, err)
	return r.Last
}

func (w *world) compact(revision int64) {
	if revision > w.compacted {
		testenv.Must(w.Compact(w.t.Context(), revision, clientv3.WithCompactPhysical()))
		w.compacted = revision
	}
}

func (w *world) gap() {
	for _, r := range w.recorders {
		r.kill()
	}
	w.lost[0] = max(w.onDisk(0), w.onDisk(1))
	for range 3 {
		w.last = w.put(w.key(), "lost")
		w.states[w.last] = lasting(w.state(w.last))
	}
	w.compact(w.last)
	w.lost[1] = w.last
	for i, dir := range w.dirs {
		w.recorders[i] = spawnRecorder(w.t, dir, w.url)
	}
	w.newBase()
}

func (w *world) key() string {
	dirs := []string{"/registry/pods/", "/registry/pods/", "/registry/events/", "/registry/masterleases/", "/quorate/keep/", "\x00\xff"}
	return fmt.Sprint(dirs[w.IntN(len(dirs))], w.IntN(12))
}

func (w *world) op(key string, most int) clientv3.Op {
	value := make([]byte, w.IntN(most))
	for i := range value {
		value[i] = byte(w.Uint32())
	}
	switch n := w.IntN(10); {
	case n < 2:
		return clientv3.OpDelete(key)
	case n < 5 && len(w.leases) > 0:
		return clientv3.OpPut(key, string(value), clientv3.WithLease(w.leases[w.IntN(len(w.leases))]))
	}
	return clientv3.OpPut(key, string(value))
}

func (w *world) write() {
	ctx := w.t.Context()
	switch n := w.IntN(100); {
	case n < 5:
		w.leases = append(w.leases, testenv.Must(w.Grant(ctx, 3600)).ID)
	case n < 8 && len(w.leases) > 0:
		testenv.Must(w.Revoke(ctx, w.leases[0]))
		w.leases = w.leases[1:]
	case n < 12:
		testenv.Must(w.Delete(ctx, w.key(), clientv3.WithPrefix()))
	case n < 14:
		testenv.Must(w.Delete(ctx, "/registry/", clientv3.WithPrefix()))
	case n < 35:
		ops := map[string]clientv3.Op{}
		for range 2 + w.IntN(6) {
			key := w.key()
			ops[key] = w.op(key, 8000)
		}
		var list []clientv3.Op
		for _, key := range slices.Sorted(maps.Keys(ops)) {
			list = append(list, ops[key])
		}
		testenv.Must(w.Txn(ctx).Then(list...).Commit())
	case n < 45:
		testenv.Must(w.Do(ctx, w.op(w.key(), 60000)))
	default:
		testenv.Must(w.Do(ctx, w.op(w.key(), 50)))
	}
	if w.last = testenv.Must(w.Get(ctx, "revision")).Header.Revision; w.IntN(12) == 0 {
		w.states[w.last] = lasting(w.state(w.last))
	}
}

func (w *world) verify() {
	t, c := w.t, catalogOf(w.bases, w.dirs[:]...)
	saved := map[int64]bool{} // revisions in the gap at which a snapshot happens to have been taken
	for _, b := range w.bases {
		if w.lost[0] < b.Revision && b.Revision < w.lost[1] {
			saved[b.Revision] = true
		}
	}
	if n := len(c.Ranges()); n != 2+len(saved) {
		t.Fatalf("got %d ranges, want one on each side of the gap, and one for each snapshot in it:\n%s", n, history.SpansText(c.Spans()))
	}
	var recoverable []int64
	for _, revision := range slices.Sorted(maps.Keys(w.states)) {
		file, result, err := replay(t, c, history.Point{Revision: revision})
		if w.lost[0] < revision && revision < w.lost[1] && !saved[revision] {
			if !errors.As(err, new(history.NotRecoverableError)) {
				t.Fatalf("revision %d is in the gap %v, but got %v", revision, w.lost, err)
			}
			continue
		}
		if err != nil || len(result.Warnings) > 0 {
			t.Fatalf("revision %d: %v %v", revision, err, result.Warnings)
		}
		if s := testenv.Must(etcd.CheckSnapshotFile(file)); s.Problem != "" || s.Revision != revision {
			t.Fatalf("the snapshot of revision %d is %+v", revision, s)
		}
		same(t, fmt.Sprint("the replay to ", revision), fileState(file), w.states[revision])
		recoverable = append(recoverable, revision)
	}
	revision := recoverable[w.IntN(len(recoverable))]
	file := replayed(t, c, history.Point{Revision: revision})
	if again := replayed(t, c, history.Point{Revision: revision}); !bytes.Equal(testenv.Must(os.ReadFile(file)),
		testenv.Must(os.ReadFile(again))) {
		t.Errorf("two replays to revision %d differ", revision)
	}
	restored := newMember(t, w.version).restore(file, "--bump-revision=1000", "--mark-compacted")
	same(t, fmt.Sprint("etcd restored to ", revision), restored.state(0), w.states[revision])
	if got := restored.put("next", ""); got != revision+1001 {
		t.Errorf("etcd restored to %d and bumped by 1000 continues at %d", revision, got)
	}
}
