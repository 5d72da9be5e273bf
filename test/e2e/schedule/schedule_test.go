package schedule

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

var list = List{
	{Name: "create", Tier: Quick, Budget: time.Minute},
	{Name: "adopt", Tier: All, Budget: 5 * time.Minute, Paths: []string{"adopt/"}},
	{Name: "drill", Tier: All, Budget: 10 * time.Minute, Paths: []string{"drill/"}},
	{Name: "older", Tier: Release, Budget: time.Minute, Pinned: true},
	{Name: "failover", Tier: Benchmark, Budget: time.Minute},
}

var record = Record{
	"create": {"aaa", time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC), 50, "v1.34.3"},
	"adopt":  {"bbb", time.Date(2026, 2, 1, 0, 0, 0, 0, time.UTC), 280, "v1.37.3"},
}

func TestSelection(t *testing.T) {
	named := func(words ...string) List {
		l, err := list.Named(words...)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	for i, c := range []struct {
		got  List
		want string
	}{
		{named("release"), "create adopt drill older"},
		{named("benchmark"), "failover"},
		{named("drill", "quick"), "create drill"},
		{list.Tier(Release).Stalest(record, 10*time.Minute), "drill"},
		{list.Tier(Release).Stalest(record, 15*time.Minute), "adopt drill"},
		{list.Tier(Release).Stalest(record, 12*time.Minute), "create drill"},
	} {
		if got := strings.Join(c.got.Names(), " "); got != c.want {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
	if _, err := list.Named("craete"); err == nil {
		t.Error("a misspelled name was accepted")
	}
}

func TestRecordRoundTrip(t *testing.T) {
	path := filepath.Join(t.TempDir(), "record")
	if err := record.Write(path); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadRecord(path); err != nil || !maps.Equal(got, record) {
		t.Errorf("got %v, %v", got, err)
	}
	testenv.WriteFile(t, path, "<<<<<<< HEAD\n", 0o644)
	if _, err := ReadRecord(path); err == nil {
		t.Error("a conflict marker was accepted")
	}
}

func TestCurrent(t *testing.T) {
	repo := Repository(t.TempDir())
	sh := func(script string) {
		cmd := exec.Command("sh", "-ec", `commit() { git add .; git -c user.name=t -c user.email=t@example.com commit -qm t; }; `+script)
		cmd.Dir, cmd.Env = string(repo), append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
		testenv.Run(t, cmd)
	}
	sh("git init -q; mkdir -p test/e2e; touch a.go; commit")
	head, err := repo.Head()
	if err != nil {
		t.Fatal(err)
	}
	if repo.Current(Pass{}) || repo.Current(Pass{Commit: "0123456789ab"}) {
		t.Error("no pass, or one on an unknown commit, is current")
	}
	for _, c := range []struct {
		script  string
		current bool
	}{
		{"touch README.md " + RecordFile + "; commit", true},
		{"touch b.go", false},
		{"rm b.go", true},
		{"echo x >a.go; commit", false},
	} {
		if sh(c.script); repo.Current(Pass{Commit: head}) != c.current {
			t.Errorf("after %q: want current=%t", c.script, c.current)
		}
	}
}

func TestLivesStayTogether(t *testing.T) {
	l := List{{Name: "a", Life: "a", Budget: 4}, {Name: "b", Life: "b", Budget: 3}, {Name: "c", Life: "b", Budget: 3},
		{Name: "d", Life: "d", Budget: 1}}
	if got := l.LivesWhere(func(s Scenario) bool { return s.Name == "c" }).Names(); strings.Join(got, " ") != "b c" {
		t.Errorf("the life of c: got %q", got)
	}
	earlier, later := Pass{Date: time.Unix(1, 0)}, Pass{Date: time.Unix(2, 0)}
	for want, c := range map[string]Pass{"": earlier, "b c": later} {
		if got := l.PassedApart(Record{"a": later, "b": earlier, "c": c, "d": earlier}).Names(); strings.Join(got, " ") != want {
			t.Errorf("passed apart: got %q, want %q", got, want)
		}
	}
	for i, want := range []string{"b c", "a d"} {
		if got := strings.Join(l.Shard(i+1, 2).Names(), " "); got != want {
			t.Errorf("shard %d: got %q, want %q", i+1, got, want)
		}
	}
}

func TestConcurrentRunsKeepEachOthersPasses(t *testing.T) {
	path := testenv.WriteFile(t, filepath.Join(t.TempDir(), "record"), header, 0o644)
	var runs sync.WaitGroup
	for _, name := range list.Names() {
		runs.Go(func() {
			if err := UpdateRecord(path, func(r Record) { r[name] = record["create"] }); err != nil {
				t.Error(err)
			}
		})
	}
	runs.Wait()
	if got := testenv.Must(ReadRecord(path)); len(got) != len(list) {
		t.Errorf("got %v", got)
	}
}
