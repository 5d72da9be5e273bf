//go:build lab

package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/test/e2e/schedule"
)

var (
	selected  = flag.String("select", "quick", "names of scenarios and tiers, separated by spaces")
	stalest   = flag.Duration("stalest", 0, "of those, only the ones that have gone longest without a pass and fit in this time")
	since     = flag.String("changed-since", "", "of those, only the ones that exercise the files changed since this commit")
	resume    = flag.Bool("resume", false, "of those, only the ones that lack a pass on this Kubernetes version and the code they exercise")
	shard     = flag.String("shard", "", "of the selected ones, only part I/N")
	recording = flag.Bool("record", false, "write passes to "+schedule.RecordFile)
	listing   = flag.Bool("dry-run", false, "list the scenarios with their last pass, and run nothing")
)

const (
	repository schedule.Repository = "../.."
	recordFile                     = string(repository) + "/" + schedule.RecordFile
)

// scenario is a row of the table in scenarios_test.go.
type scenario struct {
	name          string
	tier          schedule.Tier
	budget        int      // expected seconds, including the setup unless it follows a scenario that leaves what it needs
	needs, leaves *fixture // nil: it boots its own hosts, or none; nothing can use the hosts afterwards
	run           func(*testing.T, *cluster)
	area          area
}

func (s scenario) pinned() bool { return s.needs != nil && s.needs.version != "" }

// area lists prefixes of the files that a group of scenarios exercises.
type area []string

// scheduled is the table as package schedule sees it. Every scenario also exercises the file that defines it.
func scheduled() (l schedule.List) {
	life := ""
	for i, s := range scenarios {
		if i == 0 || s.needs == nil || s.needs != scenarios[i-1].leaves {
			life = s.name
		}
		pc := reflect.ValueOf(s.run).Pointer()
		file, _ := runtime.FuncForPC(pc).FileLine(pc)
		l = append(l, schedule.Scenario{Name: s.name, Tier: s.tier, Budget: time.Duration(s.budget) * time.Second,
			Life: life, Files: testenv.Must(exercised.Read(s.name)),
			Pinned: s.pinned(), Paths: append([]string{"test/e2e/" + filepath.Base(file)}, s.area...)})
	}
	return l
}

// TestScenarios runs the scenarios that the flags select, in the order of the table.
func TestScenarios(t *testing.T) {
	record, err := schedule.ReadRecord(recordFile)
	if err != nil {
		t.Fatal(err)
	}
	chosen := choose(t, record)
	if *listing {
		list(chosen, record)
		return
	}
	fmt.Printf("e2e: %d scenarios on Kubernetes %s, about %.0f minutes\n", len(chosen), kubernetes, chosen.Budget().Minutes())
	if len(chosen) == 0 {
		return
	}
	timed := len(chosen.Tier(schedule.Benchmark)) > 0
	r := &runner{commit: commitToRecord(t), began: time.Now()}
	setUp(t, r.commit != "" && !timed)
	r.requireSameCode(t)
	if slices.ContainsFunc(chosen, func(s schedule.Scenario) bool { return !s.Pinned }) {
		fetchArtifacts(t) // so that compiling Kubernetes does not count as the first scenario's duration
	}
	if r.commit != "" && !timed {
		r.meter = newMeter(t)
	}
	defer r.discard(t)
	holdIfInterrupted := cleanUpOnSignal()
	for _, s := range scenarios {
		if slices.Contains(chosen.Names(), s.name) {
			r.run(t, s)
			holdIfInterrupted()
		}
	}
}

func choose(t *testing.T, record schedule.Record) schedule.List {
	all := scheduled()
	chosen, err := all.Named(strings.Fields(*selected)...)
	if err != nil {
		t.Fatal(err)
	}
	if *shard != "" { // first, so that a resumed shard keeps its scenarios
		var index, n int
		if _, err := fmt.Sscanf(*shard, "%d/%d", &index, &n); err != nil || index < 1 || index > n {
			t.Fatalf("-shard %q: give I/N, such as 1/4", *shard)
		}
		chosen = chosen.Shard(index, n)
	}
	if *since != "" {
		files, err := repository.Changed(*since)
		if err != nil {
			t.Fatal(err)
		}
		affected := all.Exercising(files).Names()
		if unmeasured := chosen.Where(func(s schedule.Scenario) bool { return s.Files == nil }); len(unmeasured) > 0 {
			fmt.Printf("e2e: %d scenarios have no measured coverage, so only their areas select them; see make unproven\n", len(unmeasured))
		}
		chosen = chosen.LivesWhere(func(s schedule.Scenario) bool { return slices.Contains(affected, s.Name) })
	}
	if *resume {
		unproven := append(all.Unproven(record, repository.Changed), chosen.PassedApart(record)...).Names()
		chosen = chosen.LivesWhere(func(s schedule.Scenario) bool {
			otherVersion := !s.Pinned && record[s.Name].Kubernetes != kubernetes
			return otherVersion || slices.Contains(unproven, s.Name)
		})
	}
	if *stalest > 0 {
		chosen = chosen.Stalest(record, *stalest)
	}
	return chosen
}

func list(chosen schedule.List, record schedule.Record) {
	for _, s := range chosen {
		last := "no pass recorded"
		if p, ok := record[s.Name]; ok {
			last = fmt.Sprintf("passed %s at %s on %s in %d s", p.Date.Format(time.DateOnly), p.Commit, p.Kubernetes, p.Seconds)
		}
		at := slices.IndexFunc(scenarios, func(row scenario) bool { return row.name == s.Name })
		if why := scenarios[at].needs.impossible(); why != "" {
			last += "; cannot run here: " + why
		}
		fmt.Printf("e2e: %-32s %-9s %5.0f s  %s\n", s.Name, s.Tier, s.Budget.Seconds(), last)
	}
}

// commitToRecord is the commit under test, or "" if passes are not to be recorded.
func commitToRecord(t *testing.T) string {
	if !*recording || raceBuild { // the record's durations are those of an ordinary build
		return ""
	}
	if os.Getenv("QUORATE_E2E_DRILLS")+os.Getenv("QUORATE_E2E_FAR_TO") != "" || limitsMutations() {
		fmt.Println("e2e: passes are not recorded, because the environment shortens scenarios")
		return ""
	}
	head, err := repository.Head()
	if err != nil {
		t.Fatal(err)
	}
	if !repository.Current(schedule.Pass{Commit: head}) {
		fmt.Println("e2e: passes are not recorded, because the work tree has uncommitted changes")
		return ""
	}
	return head
}

// runner hands a cluster from one scenario to the next.
type runner struct {
	cluster *cluster
	state   *fixture // what the cluster is now
	labs    int
	commit  string // "" unless passes are recorded
	began   time.Time
	meter   *meter
}

// requireSameCode ends a recorded run whose work tree was edited. Scenarios read scripts from there, and some compile it.
func (r *runner) requireSameCode(t *testing.T) {
	if r.commit != "" && !repository.Current(schedule.Pass{Commit: r.commit}) {
		t.Fatal("the code has changed since this run began, or git could not compare it; start again, from a clone if you go on editing")
	}
}

func (r *runner) recordPass(t *testing.T, s scenario, took time.Duration, files []string) {
	pass := schedule.Pass{Commit: r.commit, Date: r.began, Seconds: int(took.Seconds()), Kubernetes: kubernetes}
	if s.pinned() {
		pass.Kubernetes = "pinned"
	}
	testenv.Check(t, exercised.Write(s.name, files), schedule.UpdateRecord(recordFile, func(r schedule.Record) { r[s.name] = pass }))
}

func (r *runner) run(t *testing.T, s scenario) {
	if why := s.needs.impossible(); why != "" {
		fmt.Printf("e2e: skipped %-32s %s\n", s.name, why)
		t.Run(s.name, func(t *testing.T) { t.Skip(why) })
		return
	}
	if r.state != s.needs {
		r.discard(t)
	}
	start, completed := time.Now(), false
	var setup time.Duration
	var files []string
	passed := t.Run(s.name, func(t *testing.T) {
		collectEvidence(t)
		t.Cleanup(func() {
			if t.Failed() && r.cluster != nil {
				r.cluster.close(t)
				r.cluster = nil
			}
		})
		measure := r.meter.start(t, s)
		c := r.provide(t, s)
		setup = time.Since(start)
		s.run(t, c)
		files = measure()
		completed = true
	})
	took, verdict := time.Since(start), "ok"
	r.requireSameCode(t)
	switch {
	case !passed:
		verdict = "FAIL"
	case !completed:
		verdict = "skipped"
	case r.commit != "":
		r.recordPass(t, s, took, files)
	}
	if !passed && r.commit != "" { // or a resumed run might skip it for an earlier pass
		testenv.Check(t, schedule.UpdateRecord(recordFile, func(r schedule.Record) { delete(r, s.name) }))
	}
	fmt.Printf("e2e: %-7s %-32s %4.0f s (setup %.0f s, budget %d s)\n", verdict, s.name, took.Seconds(), setup.Seconds(), s.budget)
	if r.state = s.leaves; verdict != "ok" || s.leaves == nil || r.cluster == nil || r.cluster.unshareable {
		r.discard(t)
	}
}

// provide returns the cluster that a scenario needs: the one that was left for it, or a new one.
func (r *runner) provide(t *testing.T, s scenario) *cluster {
	if s.needs == nil {
		return nil
	}
	s.needs.configure(t)
	if r.cluster == nil {
		r.labs++
		r.cluster = boot(t, fmt.Sprint(r.labs), s.needs.lab)
		for _, step := range s.needs.steps {
			step(t, r.cluster)
		}
	} else if s.needs.tidy != nil {
		s.needs.tidy(t, r.cluster)
	}
	if r.cluster.timed = s.tier == schedule.Benchmark; r.cluster.timed {
		r.cluster.requestsFirst(t)
	}
	return r.cluster
}

func (r *runner) discard(t *testing.T) {
	if r.cluster != nil {
		r.cluster.remove(t)
	}
	r.cluster, r.state = nil, nil
}

// TestTable checks the table itself. It needs neither root nor hosts.
func TestTable(t *testing.T) {
	all := scheduled()
	if names := slices.Sorted(slices.Values(all.Names())); len(slices.Compact(names)) != len(all) {
		t.Error("two scenarios have the same name")
	}
	// With lint and unit tests, make test may take half an hour, and make test-all about two hours.
	for tier, limit := range map[schedule.Tier]time.Duration{schedule.Quick: 16 * time.Minute, schedule.All: 110 * time.Minute} {
		if sum := all.Tier(tier).Budget(); sum > limit {
			t.Errorf("the budgets of tier %s add up to %s; the limit is %s", tier, sum, limit)
		}
	}
	for _, s := range all {
		for _, prefix := range s.Paths {
			if found, _ := filepath.Glob(string(repository) + "/" + prefix + "*"); len(found) == 0 {
				t.Errorf("%s: no file starts with %s", s.Name, prefix)
			}
		}
	}
	record, err := schedule.ReadRecord(recordFile)
	if err != nil {
		t.Fatal(err)
	}
	for name := range record {
		if !slices.Contains(all.Names(), name) {
			t.Errorf("%s has a line for %s, which is not a scenario", schedule.RecordFile, name)
		}
	}
}
