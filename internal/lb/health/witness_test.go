package health

import (
	"testing"
	"time"
)

func (w *world) cutOff(names ...string) {
	for _, n := range names {
		w.follow(w.m.CutOff(n, "its host has no way to etcd", w.now))
	}
}

// A server that still reports ready loses its sessions immediately, and gets new ones once it has had time to notice.
func TestReportedCutOff(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.run(3 * time.Second)
	begun := w.now
	w.cutOff("b")
	w.run(500 * time.Millisecond)
	w.want("b", NotReady)
	if took := w.resets["b"].Sub(begun); took < reportWindow || took > reportWindow+10*time.Millisecond {
		t.Errorf("its sessions were reset after %v", took)
	}
	w.run(2*settings.CutOff - 510*time.Millisecond)
	w.want("b", NotReady)
	w.run(time.Second)
	w.want("b", Ready)
	if len(w.resets) != 1 {
		t.Errorf("sessions were reset of %v", w.resets)
	}
}

// It notices, and stays out of rotation for as long as it reports that.
func TestReportedCutOffConfirmed(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.run(3 * time.Second)
	w.cutOff("b")
	w.run(settings.CutOff)
	w.servers["b"].answer = lost
	w.run(10 * time.Second)
	w.want("b", NotReady)
	w.servers["b"].answer = Answer{Result: OK}
	w.run(time.Second)
	w.want("b", Ready)
}

// etcd has lost quorum, so all servers are reported almost at once. Moving sessions would not help.
func TestAllReportedCutOff(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.run(3 * time.Second)
	w.cutOff("a")
	w.run(reportWindow / 3)
	w.cutOff("b")
	w.run(reportWindow / 3)
	w.cutOff("c")
	w.run(time.Second)
	if len(w.resets) > 0 {
		t.Errorf("sessions were reset of %v", w.resets)
	}
	for _, n := range []string{"a", "b", "c"} {
		w.want(n, Ready)
	}
}

// The reports expire one after another, and the servers may need different times to reach etcd again.
func TestAllReportedAndOneRecoversFirst(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.run(3 * time.Second)
	w.cutOff("a", "b", "c")
	w.servers["b"].answer, w.servers["c"].answer = lost, lost
	w.run(2*settings.CutOff + 500*time.Millisecond)
	w.want("a", Ready)
	w.want("b", NotReady)
	w.servers["b"].answer, w.servers["c"].answer = Answer{Result: OK}, Answer{Result: OK}
	w.run(5 * time.Second)
	if len(w.resets)+len(w.shed) > 0 {
		t.Errorf("reset %v, closed %v", w.resets, w.shed)
	}
	w.cutOff("b")
	if w.run(500 * time.Millisecond); w.resets["b"].IsZero() {
		t.Error("a later report about one server did not reset its sessions")
	}
}

func TestAllReportedWhileOneIsNotReady(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.servers["c"].answer = Answer{Result: NotOK}
	w.run(3 * time.Second)
	w.cutOff("a", "b")
	w.servers["b"].answer = lost
	w.run(2*settings.CutOff + 500*time.Millisecond)
	w.want("b", NotReady)
	w.wantResets()
}
