package baseline

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/testenv"
)

// process serves metrics in which the count of reads with one status grows every two seconds.
type process struct {
	status, growing string
	reads           map[string]int
}

func (p process) reader() func() (metrics, error) {
	begun := time.Now()
	return func() (metrics, error) {
		text := "# TYPE rest_client_requests_total counter\nrest_client_requests_total{code=\"409\",method=\"PUT\"} 1\n"
		for code, count := range p.reads {
			if code == p.growing {
				count += int(time.Since(begun) / (2 * time.Second))
			}
			text += fmt.Sprintf("rest_client_requests_total{code=%q,method=\"GET\"} %d\n", code, count)
		}
		if p.status != "" {
			text += "# TYPE leader_election_master_status gauge\nleader_election_master_status{name=\"x\"} " + p.status + "\n"
		}
		return parseMetrics(strings.NewReader(text))
	}
}

func TestWhetherAProcessCouldLead(t *testing.T) {
	for name, tc := range map[string]struct {
		process
		problem string
		within  time.Duration
	}{
		"a leader":       {process: process{"1", "404", map[string]int{"404": 9}}},
		"a new standby":  {process: process{"0", "200", map[string]int{"200": 9}}},
		"past failures":  {process: process{"0", "200", map[string]int{"200": 9, "403": 3}}, within: 3 * time.Second},
		"rare retries":   {process: process{"0", "", map[string]int{"403": 3}}, within: 6 * time.Second},
		"no login":       {process: process{"", "401", map[string]int{"401": 9}}, problem: "has not joined"},
		"a lost Lease":   {process: process{"0", "404", map[string]int{"200": 9, "404": 1}}, problem: "HTTP status 404", within: retryTime},
		"a wrong server": {process: process{"0", noResponse, map[string]int{noResponse: 1}}, problem: "no response", within: retryTime},
	} {
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			problem, err := new(candidate).check(t.Context(), tc.reader())
			testenv.Check(t, err)

			expected := (problem == "") == (tc.problem == "") && strings.Contains(problem, tc.problem)
			if !expected || time.Since(begun) > tc.within {
				t.Errorf("%s: got %q after %s", name, problem, time.Since(begun))
			}
		})
	}
}

func TestRenewedWatchDoesNotClearAFailingStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c candidate
		standby := process{"0", "404", map[string]int{"200": 9, "404": 1}}
		read := standby.reader()
		withWatches := func() (metrics, error) {
			standby.reads["200"]++
			return read()
		}

		for i, read := range []func() (metrics, error){read, withWatches} {
			if problem, _ := c.check(t.Context(), read); problem == "" {
				t.Errorf("check %d has passed", i)
			}
		}

		standby.growing = "200"
		if problem, _ := c.check(t.Context(), standby.reader()); problem != "" {
			t.Errorf("after the repair: %s", problem)
		}
	})
}

func TestDenialIsWaitedForBeforeItIsReported(t *testing.T) {
	for name, tc := range map[string]struct {
		deniesFor, timeout, waits time.Duration
		warnings                  int
	}{
		"a scheduler that is starting": {20 * time.Second, Timeout, 20 * time.Second, 0},
		"another client CA":            {time.Hour, Timeout, clientCATime, 1},
		"a short timeout":              {time.Hour, 30 * time.Second, 15 * time.Second, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			warnings := 0
			c := &Checker{Timeout: tc.timeout, Engine: &engine.Engine{Events: func(engine.Event) { warnings++ }}}
			known, begun := new(candidate), time.Now()
			read := func() (metrics, error) {
				if time.Since(begun) < tc.deniesFor {
					return metrics{}, errNotAuthorized
				}
				return metrics{leads: true}, nil
			}

			for len(c.judgeElection(t.Context(), "cp1", model.Scheduler, known, false, read).problems("cp1")) > 0 {
				time.Sleep(pollEvery)
			}
			if waited := time.Since(begun); waited != tc.waits || warnings != tc.warnings {
				t.Errorf("%s: waited for %s, with %d warnings", name, waited, warnings)
			}
		})
	}
}
