package engine

import "testing"

func TestSay(t *testing.T) {
	var got Event
	e := &Engine{run: "r1", Events: func(ev Event) { got = ev }}
	if e.Say("%s: done", "w1"); got.Kind != Note || got.Text != "w1: done" || got.Run != "r1" || got.At.IsZero() {
		t.Errorf("got %+v, want a note with its run and time", got)
	}
}
