package health

import (
	"testing"
	"time"
)

// overloaded returns a world in which c has just been slow.
func overloaded(t *testing.T) *world {
	w := newWorld(t, "a", "b", "c")
	w.run(3 * time.Second)
	w.servers["c"].takes = 450 * time.Millisecond
	w.run(2 * time.Second)
	w.servers["c"].takes = 2 * time.Millisecond
	w.run(time.Second)
	return w
}

func TestStallInAnOverloadedClusterKeepsSessions(t *testing.T) {
	w := overloaded(t)

	w.stall("b", 4*time.Second)
	w.run(2 * time.Second)
	w.want("b", Gone)
	w.run(10 * time.Second)

	w.want("b", Ready)
	if len(w.resets)+len(w.shed) > 0 {
		t.Errorf("reset: %v, closed: %v", w.resets, w.shed)
	}
}

func TestLostEtcdCheckInAnOverloadedClusterKeepsSessions(t *testing.T) {
	w := overloaded(t)

	w.servers["b"].answer = Answer{Result: NotOK, CutOff: true}
	w.run(4 * time.Second)
	w.want("b", NotReady)
	if len(w.shed) > 0 {
		t.Errorf("closed: %v", w.shed)
	}

	w.run(maxExtra)
	if len(w.shed["b"]) == 0 {
		t.Error("its sessions stay for ever")
	}
}

func TestFailureInAnOverloadedClusterResetsSessions(t *testing.T) {
	detection := settings.Interval + settings.Timeout + hungAfter + 10*time.Millisecond
	for name, c := range map[string]struct {
		hostWorks       bool
		quietFor, limit time.Duration
	}{
		"a dead host":                   {limit: detection},
		"a hung server":                 {hostWorks: true, limit: detection + maxExtra},
		"a hung server, a minute later": {hostWorks: true, quietFor: time.Minute, limit: detection},
	} {
		w := overloaded(t)
		w.run(c.quietFor)

		w.servers["b"].reachable = c.hostWorks
		w.silence("b")
		w.run(c.limit)

		if _, reset := w.resets["b"]; !reset {
			t.Errorf("%s: no reset within %v", name, c.limit)
		}
	}
}
