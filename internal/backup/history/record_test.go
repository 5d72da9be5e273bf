package history_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/backup/history"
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
		p := testenv.Must(r.catalog().Choose(t.Context(), history.Point{Time: tc.at}))
		if got := strings.Join(p.Warnings, ""); p.Revision != tc.want || !strings.Contains(got, tc.warning) || tc.warning == "" && got != "" {
			t.Errorf("got revision %d and %q, want %d and %q", p.Revision, got, tc.want, tc.warning)
		}
	}
	refused(t, r.catalog(), history.Point{Time: time.Now().Add(time.Hour)}, "the history ends before that")
	refused(t, r.catalog(), history.Point{Time: time.Now().Add(-time.Hour)}, "the history starts after that")

	var precise []bool
	testenv.Check(t, r.catalog().Ranges()[0].Changes(t.Context(), down-1, func(string) bool { return true }, func(c history.Change) error {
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
	testenv.Must(r.Compact(t.Context(), r.put("a", "2"))) // the next revision exists, but compaction may have removed a part of it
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
	if p := testenv.Must(r.catalog().Choose(t.Context(), history.Point{})); p.Revision != kept || len(p.Warnings) != 1 {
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
		status := testenv.Must(m.Status(t.Context(), m.url))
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
	old := testenv.Must(r.Grant(t.Context(), 5000)).ID
	r.put("/network/old", "a", clientv3.WithLease(old))
	base := r.base()
	fresh, short := testenv.Must(r.Grant(t.Context(), 7000)).ID, testenv.Must(r.Grant(t.Context(), 900)).ID
	r.put("/network/new", "b", clientv3.WithLease(fresh))
	r.put("/prefix/events/default/x", "c", clientv3.WithLease(short))
	caughtUp(t, r.config.Dir)
	file, result, err := replay(t, r.catalog(base), history.Point{})
	if testenv.Check(t, err); result.Keys != 2 || result.Dropped != 1 {
		t.Errorf("got %+v", result)
	}
	restored := newMember(t, r.version).restore(file)
	for id, want := range map[clientv3.LeaseID]string{old: "5000 [/network/old]", fresh: "7000 [/network/new]", short: "0 []"} {
		lease := testenv.Must(restored.TimeToLive(t.Context(), id, clientv3.WithAttachedKeys()))
		if got := fmt.Sprintf("%d %s", lease.GrantedTTL, lease.Keys); got != want {
			t.Errorf("got the lease %s, want %s", got, want)
		}
	}
}
