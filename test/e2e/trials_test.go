//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// testTrials changes one cluster while quorate is killed between steps and hosts are powered off during them. Each trial must end with a
// cluster that matches its file, no lost write and a linearizable history. The next trial continues from there.
func testTrials(t *testing.T, c *cluster) { trials(t, c, 1, 20) }

// testTrialsSample runs a small sample of testTrials, chosen by the seed.
func testTrialsSample(t *testing.T, c *cluster) { trials(t, c, 24, 1) }

// away is the longest time for which a host is powered off.
const away = 90 * time.Second

// trials runs changes with quorate killed about every killEvery steps, and then powerOffs changes with a host powered off.
func trials(t *testing.T, c *cluster, killEvery, powerOffs int) {
	x := newTrial(t, c)
	cp := x.controlPlanes()
	trials := []struct {
		name   string
		voters []string
	}{
		{"grow", []string{cp[0], cp[1], cp[2]}},
		{"replace", []string{cp[0], cp[3], cp[2]}},
		{"replace the first", []string{cp[1], cp[3], cp[2]}},
		{"shrink", []string{cp[3]}},
	}
	for i, c := range trials {
		x.draw(i)
		if !t.Run("killed/"+c.name, func(t *testing.T) { x.trialOfKills(t, c.name, c.voters, killEvery) }) {
			return
		}
	}
	x.worst = 3 // an apply may fail while a host is still booting
	for i := range powerOffs {
		x.draw(len(trials) + i)
		if !t.Run(fmt.Sprint("power off/", i+1), func(t *testing.T) { x.trialOfPower(t) }) {
			return
		}
	}
}

func (x *trial) trialOfKills(t *testing.T, change string, voters []string, killEvery int) {
	begun := time.Now()
	a := x.startClients(t)
	x.only(t, voters...)
	kills, _ := x.killed(t, killEvery)
	took := time.Since(begun)
	x.whole(t)
	report, seen := a.stop(t)
	t.Logf("TRIAL %s to %v: killed %d times, %.1f s\n%s\n%s", change, voters, kills, took.Seconds(), report, seen)
}

// next picks a random valid change: one control plane node grows to three, and three shrink to one or have one replaced.
func (x *trial) next() (change string, voters []string) {
	voters = slices.Clone(x.voters)
	x.random.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	spare := x.spare()
	x.random.Shuffle(len(spare), func(i, j int) { spare[i], spare[j] = spare[j], spare[i] })
	switch {
	case len(voters) == 1:
		return "grow", append(voters, spare[:2]...)
	case x.random.IntN(2) == 0:
		return "shrink", voters[:1]
	}
	return "replace " + voters[0], append(voters[1:], spare[0])
}

// steps returns the steps of the current plan.
func (x *trial) steps(t *testing.T) (steps []plan.About) {
	t.Helper()
	var p struct {
		Stages []struct{ Steps []plan.About }
	}
	if err := json.Unmarshal([]byte(x.plan(t, "-o", "json").want(t, 2).out), &p); err != nil {
		t.Fatal(err)
	}
	for _, s := range p.Stages {
		steps = append(steps, s.Steps...)
	}
	return steps
}

// trialOfPower powers off a random host at the start of a random step. The host returns when apply exits, or after away if apply is still
// waiting.
func (x *trial) trialOfPower(t *testing.T) {
	begun, before := time.Now(), x.voters
	change, voters := x.next()
	a := x.startClients(t)
	x.only(t, voters...)
	cut := x.powerCut(t, slices.Concat(before, voters))
	runs := x.finish(t)
	x.whole(t)
	report, seen := a.stop(t)
	t.Logf("TRIAL %s, %v to %v: %s; %d more applies and %.1f s to the same end; %.1f s in all\n%s\n%s",
		change, before, voters, cut, runs, time.Since(cut.back).Seconds(), time.Since(begun).Seconds(), report, seen)
}

// powerCut records a host that was powered off during an apply.
type powerCut struct {
	host, at string
	off      time.Duration
	code     int // the exit code of the apply
	back     time.Time
}

func (p powerCut) String() string {
	return fmt.Sprintf("%s off for %.1f s at %s, apply ended with %d", p.host, p.off.Seconds(), p.at, p.code)
}

// powerCut runs apply and powers off one of the hosts partway through.
func (x *trial) powerCut(t *testing.T, hosts []string, args ...string) powerCut {
	t.Helper()
	slices.Sort(hosts)
	p := powerCut{host: x.pick(slices.Compact(hosts)), at: "the end"}
	n := x.random.IntN(len(x.steps(t)))
	r := x.begin(t, args...)
	if r.until(func(ev engine.Event) bool {
		if ev.Kind == engine.StepRun {
			n--
		}
		return n < 0
	}) {
		p.at = r.seen[len(r.seen)-1].Step.Key()
	}
	x.power(t, p.host, false)
	cut, ended := time.Now(), make(chan int, 1)
	go func() { ended <- r.end() }()
	back := func() { x.power(t, p.host, true); p.back, p.off = time.Now(), time.Since(cut) }
	select {
	case p.code = <-ended:
		back()
	case <-time.After(away):
		back()
		p.code = <-ended
	}
	if p.code < 0 {
		t.Errorf("apply did not end within %s", 2*patience)
	}
	t.Logf("%s\n%s", p, said(r))
	return p
}
