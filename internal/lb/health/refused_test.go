package health

import (
	"strings"
	"testing"
	"time"
)

func TestRefusedIsGoneAtOnce(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.run(3100 * time.Millisecond)
	w.servers["b"].answer = Answer{Result: Refused, Reason: "refused"}
	cut := w.now
	w.follow(w.m.Suspect("b", w.now))
	w.run(100 * time.Millisecond)
	w.want("b", Gone)
	if took := w.state("b").Since.Sub(cut); took > 10*time.Millisecond {
		t.Errorf("it took %v", took)
	}
	// Its process may be shutting down gracefully, so open sessions are not reset.
	w.run(2800 * time.Millisecond)
	if len(w.resets)+len(w.shed) != 0 {
		t.Errorf("resets %v, closed %v", w.resets, w.shed)
	}
	w.run(6 * time.Second)
	if shares := w.shed["b"]; len(w.resets) != 0 || len(shares) < 20 || shares[len(shares)-1] != 1 {
		t.Errorf("resets %v, closed %v", w.resets, w.shed)
	}
}

func TestUnreachableIsReset(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.run(3100 * time.Millisecond)
	w.servers["b"].answer = Answer{Result: Unreachable, Reason: "no route to host"}
	w.run(time.Second)
	w.want("b", Gone)
	if _, reset := w.resets["b"]; !reset {
		t.Error("its sessions were not reset")
	}
}

func TestRefusedThenUnresponsive(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.run(3100 * time.Millisecond)
	w.servers["b"].answer = Answer{Result: Refused, Reason: "refused"}
	w.run(time.Second)
	w.want("b", Gone)
	w.silence("a", "b", "c") // the local network fails, which says nothing about b
	w.run(5 * time.Second)
	if len(w.resets) != 0 {
		t.Errorf("resets %v", w.resets)
	}
	w.servers["a"].silentFrom, w.servers["c"].silentFrom = time.Time{}, time.Time{}
	w.run(2 * time.Second)
	if at, reset := w.resets["b"]; !reset || len(w.resets) != 1 {
		t.Errorf("resets %v, of b at %v", w.resets, at.Sub(begin))
	}
}

// Without a link, ARP fails for every backend. They do not all respond again at the same moment.
func TestLocalNetworkFailureResetsNothing(t *testing.T) {
	for _, dead := range []string{"", "c"} {
		w := newWorld(t, "a", "b", "c")
		w.run(3100 * time.Millisecond)
		for _, s := range w.servers {
			s.answer = Answer{Result: Unreachable, Reason: "no route to host"}
		}
		w.run(5 * time.Second)
		for name, s := range w.servers {
			if name != dead {
				s.answer = Answer{}
			}
		}
		w.run(time.Second)
		w.wantResets(strings.Fields(dead)...)
	}
}

func TestDownWhileTheOtherIsLeaving(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.run(time.Second)
	w.follow(w.m.Set(settings, []string{"a", "b"}, map[string]Mode{"a": Leaving}, w.now))
	w.silence("b")
	w.run(2 * time.Second)
	w.want("b", Gone)
	w.wantResets("b")
}

func TestBarredUntilItIdentifiesItself(t *testing.T) {
	w := newWorld(t, "a")
	for i, a := range []Answer{{Result: Bar}, {Result: NotOK}, {Result: Refused}, {Result: NotOK}, {Result: NotOK, Self: "a"}} {
		w.servers["a"].answer = a
		if w.run(time.Second); w.state("a").Known != (a.Self != "") {
			t.Errorf("after response %d, it is %+v", i, w.state("a"))
		}
	}
}
