package drill

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/testenv"
)

// newSetup returns a healthy cluster in which cp1 leads etcd, and cp2 the controllers.
func newSetup(t *testing.T, more string) *Setup {
	t.Helper()
	g := observetest.Parse(t, []byte(`apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: api.t.example:8443
  hosts:
    - {name: cp1, address: 192.0.2.11, roles: [control-plane]}
    - {name: cp2, address: 192.0.2.12, roles: [control-plane]}
    - {name: cp3, address: 192.0.2.13, roles: [control-plane]}
    - {name: w1, address: 192.0.2.21, roles: [worker]}
    - {name: w2, address: 192.0.2.22, roles: [worker]}
  `+more)).Goal(t)
	setup := &Setup{Observation: &observe.Observation{Goal: g, Have: g.Want.Clone()}, HostInfos: map[model.HostID]HostInfo{},
		Leases: map[model.Component]Lease{model.ControllerManager: {Holder: "cp2", For: 15 * time.Second}},
		DNS:    map[model.HostID][]string{"w1": {"a"}, "w2": {"b"}}}
	setup.Have.Leader = "cp1"
	setup.LocalLB, _ = component.FailoverTimesOf(g.Base)
	for id := range g.Hosts {
		setup.HostInfos[id] = HostInfo{NFT: true, Container: true, Settings: map[string]string{}}
	}
	return setup
}

func predicted(t *testing.T, setup *Setup, name string, m Measure) time.Duration {
	t.Helper()
	d, err := setup.Predict(name)
	if err != nil || d.Outage != "" {
		t.Fatal(name, err, d.Outage)
	}
	return d.Figure(m).Predicted.Duration()
}

func TestPredictionsFollowTimeouts(t *testing.T) {
	for _, c := range []struct {
		name, setting, value string
		of                   Measure
		by                   time.Duration
	}{
		{"cut@leader", "etcd/election-timeout", "2500", Writes, 3 * time.Second},
		{"cut@follower", "etcd/election-timeout", "2500", Writes, 0},
		{"stop-etcd", "etcd/election-timeout", "2500", Writes, 0}, // it transfers leadership
		{"cut@worker", "kube-controller-manager/node-monitor-grace-period", "1m20s", PodRecovery, 30 * time.Second},
		{"hang-controllers", "kube-controller-manager/leader-elect-retry-period", "7s", Leadership, 22 * time.Second},
	} {
		setup := newSetup(t, "")
		usual := predicted(t, setup, c.name, c.of)
		setup.HostInfos["cp3"].Settings[c.setting] = c.value
		if by := predicted(t, setup, c.name, c.of) - usual; by != c.by {
			t.Errorf("%s moves %s by %s, not %s", c.setting, c.name, by, c.by)
		}
	}
	if d := predicted(t, newSetup(t, "loadBalancer: {kind: nginx}"), "hang-apiserver", Reads); d < traffic.GivesUp {
		t.Errorf("nginx checks nothing, and is to take %s", d)
	}
}

func TestSchedulerReleasesItsLease(t *testing.T) {
	setup := newSetup(t, "")
	lease := setup.Leases[model.ControllerManager]
	setup.Leases[model.Scheduler] = lease
	for name, waits := range map[string]bool{"stop-scheduler": false, "kill-scheduler": true, "stop-controllers": true,
		"stop-scheduler+cut@leader": true} {
		if d := predicted(t, setup, name, Leadership); d > lease.For != waits {
			t.Errorf("%s: %s", name, d)
		}
	}
}

func TestVIPFailoverFollowsAdvertInterval(t *testing.T) {
	for more, want := range map[string]time.Duration{"": 400 * time.Millisecond, ", advertMilliseconds: 500": 2 * time.Second} {
		setup := newSetup(t, "loadBalancer: {vip: {address: 192.0.2.100/24"+more+"}}")
		setup.Facts = map[model.HostID]inspect.Facts{"cp3": {Addresses: []string{"192.0.2.100"}}}
		if d := predicted(t, setup, "cut@vip", Address); d != want+slack {
			t.Errorf("%q: %s", more, d)
		}
	}
}

func TestRefusals(t *testing.T) {
	for name, says := range map[string]string{
		"cut@cp1+stop-etcd@cp2": "no quorum", "kill-apiserver@cp1+cut@cp2+hang-balancer@cp3": "no API server",
		"cut@w1+hang-coredns@w2": "CoreDNS",
		"clock":                  "container", "power-off@w1": "spec.drills.power", "cut@vip": "virtual IP", "kill-etcd@w1": "etcd was not",
		"cut@cp9": "neither a host", "cut@leader+reboot@cp1": "be combined", "partition@cp1": "itself", "cut@cp1/cp2": "no drill", "": "no drill",
	} {
		if _, err := new(Runner).admit(newSetup(t, ""), name); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v", name, err)
		}
	}
	setup := newSetup(t, "")
	setup.Flaws = []string{"cp3 could not be queried"}
	if _, err := (&Runner{AcceptOutage: true}).choose(setup, Choice{All: true}); !errors.As(err, new(RefusedError)) {
		t.Errorf("on a cluster that is not whole: %v", err)
	}
}

func TestSeedRepeatsTheChoice(t *testing.T) {
	chosen := func(seed uint64) string {
		r, err := new(Runner).choose(newSetup(t, ""), Choice{Random: 4, Seed: seed})
		if err != nil || len(r.Drills) != 4 {
			t.Fatal(r, err)
		}
		return r.Forecast()
	}
	if first := chosen(1); first != chosen(1) || first == chosen(2) {
		t.Error(first)
	}
}

func TestStopsWhenFarWorse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _ := newSetup(t, "").Predict("cut@leader")
		one := &trial{Runner: &Runner{For: time.Minute}, Drill: d, probes: &probes{epoch: time.Now()}}
		one.lane(Reads, "never responded")
		err := one.watch(t.Context())
		if late := one.now() - 3*d.Figure(Reads).Predicted.Duration(); err == nil || late < 0 || late > time.Second {
			t.Errorf("after %s: %v", one.now(), err)
		}
	})
}

func TestRestartDependsOnLastStart(t *testing.T) {
	for started, want := range map[string]time.Duration{"4000000us": 9 * time.Second, "0us": 27 * time.Second, "1h": 27 * time.Second} {
		setup := newSetup(t, "")
		setup.HostInfos["cp3"].Settings["started"] = started
		if d := predicted(t, setup, "kill-apiserver@cp3", PodAPI); d != want+slack {
			t.Errorf("after a start of %s: %s", started, d)
		}
	}
}

// Pods fail over quickly only if the probing node's quorate-lb reports that they do.
func TestPodPredictionsFollowTheNode(t *testing.T) {
	for _, c := range []struct {
		name, state string
		quick       bool
	}{
		{"cut@follower", "standby", true}, {"hang-apiserver", "standby", true}, {"cut@leader", "standby", true},
		{"cut@follower", "off", false}, {"hang-apiserver", "", false},
	} {
		setup := newSetup(t, "")
		setup.Facts = map[model.HostID]inspect.Facts{"w1": {Balancer: inspect.Balancer{Service: inspect.ServiceFailover{State: c.state}}}}
		fresh, kept := predicted(t, setup, c.name, PodAPI), predicted(t, setup, c.name, PodWatch)
		if c.quick && max(fresh, kept) > 5*time.Second || !c.quick && (fresh < endpointLease || kept < traffic.GivesUp) {
			t.Errorf("%s, %q: new connections %s, open ones %s", c.name, c.state, fresh, kept)
		}
	}
}

// Reads that wait 5 s after the undo are shown separately, and count only against the file's budget.
func TestRecoveryIsMeasuredSeparately(t *testing.T) {
	for more, verdict := range map[string]string{"": Passed, "drills: {budgets: {apiReadGap: 4s}}": Failed} {
		d, _ := newSetup(t, more).Predict("cut@follower")
		d.Held, d.Took = seconds.Seconds(10*time.Second), seconds.Seconds(20*time.Second)
		one := &trial{Drill: d, probes: &probes{}}
		reads := one.lane(Reads, "reads")
		for at := time.Duration(0); at < 20*time.Second; at += every {
			var err error
			if at > 12*time.Second && at <= 17*time.Second {
				err = errors.New("failed")
			}
			reads.Add(at, at, err)
		}
		one.conclude()
		one.evaluate(nil)
		if f := one.Figure(Reads); *f.Measured != 0 || f.Returning.Duration() != 5*time.Second || one.Verdict != verdict {
			t.Errorf("%q: %s %s", more, f.Cells(), one.Verdict)
		}
	}
}

func TestBudgets(t *testing.T) {
	for measured, verdict := range map[time.Duration]string{time.Second: Passed, 1001 * time.Millisecond: Failed, 0: Failed} {
		d, _ := newSetup(t, "drills: {budgets: {apiReadGap: 1 s}}").Predict("cut@leader")
		if measured > 0 {
			d.Figure(Reads).Measured = new(seconds.Seconds(measured))
		}
		d.evaluate(nil)
		var suite struct {
			Failures int `xml:"failures,attr"`
		}
		text, err := Report{Cluster: "]]>\"<\x1b", Drills: []Drill{d}}.JUnit()
		if err = cmp.Or(err, xml.Unmarshal(text, &suite)); err != nil || d.Verdict != verdict ||
			suite.Failures != model.Ordinal(verdict == Failed) {
			t.Errorf("%s: %s, %v\n%s", measured, d.Verdict, err, text)
		}
	}
}

// Power is restored even if the power-off command failed halfway.
func TestPowerComesBack(t *testing.T) {
	for _, exit := range []string{"0", "1"} {
		log := filepath.Join(t.TempDir(), "log")
		t.Setenv("LOG", log)
		r := Runner{File: newSetup(t, `drills: {power: {off: 'echo off $QUORATE_HOST >>$LOG; exit `+exit+`', on: 'echo on $QUORATE_ADDRESS >>$LOG'}}`).Goal.File}
		ctx, undo := context.WithCancel(t.Context())
		err := r.holdOff(ctx, "w1", undo)
		if did, _ := os.ReadFile(log); string(did) != "off w1\non 192.0.2.21\n" || (err == nil) != (exit == "0") {
			t.Errorf("%q, %v", did, err)
		}
	}
}

func TestDeposedLeaderIsWaitedFor(t *testing.T) {
	at := func(holder model.HostID, pid int) *Setup {
		setup := newSetup(t, "")
		setup.Facts = map[model.HostID]inspect.Facts{"cp1": {Services: map[model.Component]service.State{model.Scheduler: {PID: pid}}}}
		setup.Leases[model.Scheduler] = Lease{Holder: holder}
		return setup
	}
	unread := at("cp1", 7)
	clear(unread.Leases)
	for now, want := range map[*Setup]int{unread: 0, at("cp1", 7): 0, at("cp2", 7): 1, at("cp2", 8): 0} {
		if output := now.deposed(at("cp1", 7)); len(output) != want {
			t.Errorf("%s leads: %q", now.Leases[model.Scheduler].Holder, output)
		}
	}
}

// The lease names cp2 at first, but that process has exited.
func TestDrillWaitsForAnElection(t *testing.T) {
	for _, at := range []struct {
		name    string
		of      model.Component
		elected time.Duration
		flag    string
		leader  model.HostID
		refusal string
	}{
		{"a new leader", model.ControllerManager, 15 * time.Second, "", "cp3", ""},
		{"no leader", model.ControllerManager, time.Hour, "", "cp2", "no kube-controller-manager has renewed its lease"},
		{"leader election is off", model.ControllerManager, time.Hour, "false", "", ""},
		{"a new scheduler", model.Scheduler, 15 * time.Second, "", "cp3", ""},
		{"a scheduler that does not use the lease", model.Scheduler, time.Hour, "", "", ""},
	} {
		setup := newSetup(t, "")
		clear(setup.Leases)
		for _, is := range setup.HostInfos {
			is.Settings["kube-controller-manager/leader-elect"] = at.flag
		}
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			setup.readLease = func(_ context.Context, v model.Component) (Lease, error) {
				if v == at.of && time.Since(start) < at.elected {
					return Lease{Holder: "cp2", renewed: "before"}, nil
				}
				return Lease{Holder: "cp3", renewed: time.Now().String()}, nil
			}
			err := errors.Join(setup.queryLeaders(t.Context()), setup.awaitLeaders(t.Context()))
			if leader := setup.Leases[at.of].Holder; leader != at.leader || (err == nil) != (at.refusal == "") ||
				err != nil && !strings.Contains(err.Error(), at.refusal) {
				t.Errorf("%s: %q leads: %v", at.name, leader, err)
			}
		})
	}
}

// A missed prediction names the host with CPU pressure, if its kernel reports that.
func TestHostWithCPUPressureIsNamed(t *testing.T) {
	at := func(boot, up, waited string) *Setup {
		return &Setup{HostInfos: map[model.HostID]HostInfo{"cp1": {Boot: boot, Settings: map[string]string{"up": up, "waited": waited}},
			"w1": {Settings: map[string]string{"up": up}}}}
	}
	slow, before := seconds.Seconds(2*time.Second), at("a", "100.00s", "5000000us")
	for name, c := range map[string]struct {
		after     *Setup
		predicted time.Duration
		says      bool
	}{
		"missed":          {at("a", "110.00s", "12500000us"), time.Second, true},
		"kept":            {at("a", "110.00s", "12500000us"), 3 * time.Second, false},
		"hardly waited":   {at("a", "110.00s", "6000000us"), time.Second, false},
		"has booted":      {at("b", "110.00s", "12500000us"), time.Second, false},
		"does not tell":   {at("a", "110.00s", ""), time.Second, false},
		"no time between": {at("a", "100.00s", "12500000us"), time.Second, false},
	} {
		d := Drill{Crowded: c.after.cpuPressure(before), Figures: []Figure{{Predicted: seconds.Seconds(c.predicted), Measured: &slow}}}
		output := d.Summary()
		if strings.Contains(output, "CPU") != c.says || c.says && !strings.Contains(output, "cp1 waited for CPU 75 %") {
			t.Errorf("%s: %s", name, output)
		}
	}
}

func TestSlowHostsAreStableOnlyIfAllowed(t *testing.T) {
	const period = 3 * time.Second
	for maxWait, want := range map[time.Duration]bool{0: false, time.Minute: true} {
		p := &probes{maxWait: maxWait}
		slow, _ := p.lane(Reads, "slow"), p.lane(Writes, "silent")
		for at := time.Duration(0); at < period/2; at += every {
			slow.Add(at, at+period/2, nil)
		}
		if slow, silent := p.lanes[0].stable(0, period), p.lanes[1].stable(0, period); slow != want || silent {
			t.Errorf("with %s: the slow lane is stable: %t, the silent one: %t", maxWait, slow, silent)
		}
	}
}

func TestJUnitHasRefusedDrills(t *testing.T) {
	setup := newSetup(t, "")
	setup.Flaws = []string{"etcd is down"}
	report, _ := new(Runner).choose(setup, Choice{Names: []string{"cut@leader"}})
	report.NotStarted([]Drill{{Name: "kill-etcd"}})
	testenv.Contains(t, string(testenv.Must(report.JUnit())), `tests="2" failures="1" skipped="1"`, "cut@leader", "etcd is down", "<skipped")
}
