package balancer

import (
	"slices"
	"time"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/health"
)

// retier recomputes each backend's tier. The caller holds w.mu.
func (w *way) retier() {
	strict := w.conf.Check.Kind == config.KindEtcd
	for _, b := range w.all {
		v := *b.view.Load()
		v.Mode = health.Used
		if !b.left.IsZero() {
			v.Mode = health.Left
		} else if b.conf.Load().Leaving {
			v.Mode = health.Leaving
		}
		b.tier.Store(tierOf(v, b.conf.Load().Preferred, strict))
	}
}

// Checked applies the results of the health checks. It implements [check.Sink].
func (w *way) Checked(views []health.View, do health.Do, lags int) {
	w.mu.Lock()
	asked := true
	for _, v := range views {
		if b := w.byKey(v.Name); b != nil {
			b.view.Store(&v)
			b.failed.Store(v.State != health.Ready && (b.failed.Load() || slices.Contains(do.Reset, v.Name) || v.CutOff && do.Shed[v.Name] > 0))
			asked = asked && (v.State != health.Unknown || v.Held != "")
		}
	}
	for _, c := range do.Changes {
		b := w.byKey(c.Backend)
		switch {
		case b == nil:
		case c.To == health.Ready && c.From != health.Unknown:
			b.back.Store(c.At.UnixNano())
			b.shedding.forget()
		case c.To == health.NotReady:
			b.shedding.note(b.sessions.oldest(1), c.At)
		}
	}
	w.retier()
	w.mu.Unlock()
	w.lags.Store(int64(lags))
	if w.strict.Load() {
		w.publishEtcdState(views)
	}
	for _, k := range do.Reset {
		w.end(k)
	}
	for k, share := range do.Shed {
		if b := w.backend(k); b != nil {
			go b.shed(share, w.strict.Load(), time.Now())
		}
	}
	for _, c := range do.Changes {
		w.changed(Change{Way: w.name, Change: c})
	}
	if asked && !w.checked {
		w.checked = true
		close(w.firstChecks)
	}
}

// end resets all sessions of a backend.
func (w *way) end(k string) {
	b := w.backend(k)
	if b == nil {
		return
	}
	for _, s := range b.sessions.oldest(1) {
		b.counts.Reset.Add(1)
		s.Reset()
	}
}

func (w *way) backend(k string) *backend {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.byKey(k)
}

// Answered records a check's latency. It implements [check.Sink].
func (w *way) Answered(k string, a health.Answer, took time.Duration) {
	if b := w.backend(k); b != nil {
		b.checks.add(took, a.Result == health.OK)
	}
}

func (w *way) view() WayView {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := WayView{
		Name: w.name, Listen: w.conf.Listen, Service: w.conf.Service, Interval: w.conf.Interval(), Detect: w.conf.Detection(),
		Limit:    w.limit.Load(),
		Sessions: w.live.Load(), Pending: int64(w.pending.len()), Lags: int(w.lags.Load()), Counts: &w.counts, Rates: w.rates.view(),
	}
	for _, b := range w.all {
		c := b.conf.Load()
		bv := BackendView{
			View: *b.view.Load(), Address: c.Address, Preferred: c.Preferred, Draining: !b.left.IsZero(), Failed: b.failed.Load(),
			Sessions: b.tries.Load(), Checks: b.checks.view(), Counts: &b.counts,
		}
		bv.Name = c.Name
		v.Backends = append(v.Backends, bv)
	}
	return v
}
