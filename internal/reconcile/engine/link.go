package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/seconds"
)

// link tracks this machine's connection to the cluster. If all hosts become unreachable at once, that is the likely cause.
type link struct {
	reached map[model.HostID]bool // the hosts that have responded during this run
	gaveUp  bool                  // the wait is over, and no host has responded since
}

// count returns how many of the hosts that have responded during this run still do, and how many are unreachable.
func (l *link) count(ob *observe.Observation) (responding, lost int) {
	if l.reached == nil {
		l.reached = map[model.HostID]bool{}
	}
	for id, f := range ob.Facts {
		switch {
		case ob.Goal.Host(id).Origin == model.Elsewhere: // quorate does not log in to it
		case !errors.Is(f.Err, host.ErrUnreachable) && !errors.Is(f.Err, context.DeadlineExceeded):
			l.reached[id] = true
			responding++
		case l.reached[id]:
			lost++
		}
	}
	return responding, lost
}

// awaitLink pauses the run while no host can be reached, and returns the observation with which to continue.
func (w *work) awaitLink(ctx context.Context, ob *observe.Observation) (_ *observe.Observation, err error) {
	responding, lost := w.link.count(ob)
	if responding > 0 {
		w.link.gaveUp = false
	}
	if responding > 0 || lost == 0 || w.link.gaveUp {
		return ob, nil
	}

	limit := limits.Stretch(limits.Reconnect)
	w.tell(Event{Kind: Note, Text: fmt.Sprintf("no host can be reached from this machine; waiting up to %s for a connection",
		seconds.Seconds(limit))})
	for end := limits.Now().Add(limit); lost > 0 && limits.Now().Before(end); {
		if ob, err = w.observeAgain(ctx); err != nil {
			return nil, err
		}

		wasCutOff := responding == 0
		responding, lost = w.link.count(ob)
		if wasCutOff && responding > 0 { // the others may be in the middle of an attempt that will fail
			end = limits.Now().Add(limits.Stretch(limits.Login + limits.Probe))
		}
	}
	if responding == 0 {
		w.link.gaveUp = true
		return ob, nil
	}

	// What failed meanwhile says nothing about the cluster.
	w.tell(Event{Kind: Note, Text: "the connection is back; continuing"})
	clear(w.fails)
	w.lost = time.Time{}
	for at := range w.steady {
		w.steady[at] = time.Time{}
	}
	for _, r := range w.active {
		r.wait.update(func() { r.wait.advanced = time.Now() })
	}
	return ob, nil
}
