package check

import (
	"context"
	"time"

	"quorate.dev/quorate/internal/lb/health"
	"quorate.dev/quorate/internal/lb/witness"
)

// subscribe subscribes to the peer reports in the plan and cancels all others. Existing subscriptions continue.
func (w *Watcher) subscribe(beat time.Duration) {
	wanted := map[string]bool{}
	for key, b := range w.plan {
		if b.Witness == "" {
			continue
		}
		id := b.Witness + " " + key
		wanted[id] = true
		if w.heard[id] != nil {
			continue
		}
		ctx, cancel := context.WithCancel(w.ctx)
		w.heard[id] = cancel
		w.running.Go(func() {
			witness.Ask(ctx, b.Witness, beat, func(s witness.State) { w.told(key, s) })
		})
	}
	for id, end := range w.heard {
		if !wanted[id] {
			end()
			delete(w.heard, id)
		}
	}
}

func (w *Watcher) told(key string, s witness.State) {
	reason := "its host has lost its connection to etcd"
	switch s {
	case witness.Lost:
		reason = "its etcd load balancer does not respond"
	case witness.CutOff:
	default:
		return
	}
	w.call(func(now time.Time) health.Do { return w.machine.CutOff(key, reason, now) })
}
