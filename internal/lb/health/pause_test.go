package health

import (
	"testing"
	"time"
)

// pause makes a host ignore the checks that are sent for a while, as a paused virtual machine seems to.
func (w *world) pause(name string, d time.Duration) {
	w.silence(name)
	w.run(d)
	w.servers[name].silentFrom = time.Time{}
	w.run(5 * time.Second)
	w.want(name, Ready)
}

func TestWhatSparesThePausedHostsSessions(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*world)
		spared bool
	}{
		"nothing":       {before: func(*world) {}},
		"a false alarm": {before: func(w *world) { w.pause("c", 2*time.Second) }, spared: true},
		"a false alarm long ago": {before: func(w *world) {
			w.pause("c", 2*time.Second)
			w.run(falseAlarmMemory)
		}},
		"a real outage": {before: func(w *world) { w.pause("c", time.Minute) }},
		"a stall of the checker": {before: func(w *world) {
			w.now = w.now.Add(time.Second)
			w.follow(w.m.Tick(w.now))
			w.run(time.Second)
		}, spared: true},
		"resetDelay": {before: func(w *world) { w.m.settings.ResetDelay = 3 * time.Second }, spared: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a", "b", "c")
			w.run(3 * time.Second)
			c.before(w)

			w.pause("b", 3*time.Second)

			if _, reset := w.resets["b"]; reset == c.spared {
				t.Errorf("reset: %t", reset)
			}
		})
	}
}

func TestDeadHostIsResetAfterAFalseAlarm(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.run(3 * time.Second)
	w.pause("c", 2*time.Second)

	w.silence("b")
	w.run(settings.Interval + settings.Timeout + 10*time.Millisecond)
	w.want("b", Gone)
	w.run(maxExtra)

	if _, reset := w.resets["b"]; !reset {
		t.Error("its sessions stay")
	}
}

func TestSessionsThatReceiveDataAreNotReset(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.run(3 * time.Second)

	w.silence("b")
	for range 40 {
		w.m.Served("b", w.now)
		w.run(100 * time.Millisecond)
	}
	w.want("b", Gone)
	if len(w.resets) > 0 {
		t.Errorf("reset: %v", w.resets)
	}

	w.run(settings.Timeout)
	if len(w.resets) == 0 {
		t.Error("they stay after the data has stopped")
	}
}
