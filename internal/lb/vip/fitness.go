package vip

import (
	"sync"
	"time"
)

const (
	// healthInterval is how often the health callback is polled.
	healthInterval = 100 * time.Millisecond
	// unfitAfter and fitAfter are how long a state must last to take effect.
	unfitAfter = 500 * time.Millisecond
	fitAfter   = time.Second
	// healthTimeout is how long the callback may block before it counts as hung.
	healthTimeout = 2 * time.Second
)

// debouncer debounces the health state. The first healthy result takes effect immediately.
type debouncer struct {
	fit, ever bool
	why       string
	since     time.Time // since when the results have differed from fit
	answered  time.Time
}

func (s *debouncer) answer(now time.Time, fit bool, why string) {
	s.answered = now
	if !fit {
		s.why = why
	}
	if fit == s.fit {
		s.since = time.Time{}
		return
	}
	if s.since.IsZero() {
		s.since = now
	}
	if lasted := now.Sub(s.since); fit && (!s.ever || lasted >= fitAfter) || !fit && lasted >= unfitAfter {
		s.fit, s.ever, s.since = fit, s.ever || fit, time.Time{}
	}
}

// state returns the debounced state.
func (s *debouncer) state(now time.Time) (bool, string) {
	switch {
	case s.answered.IsZero():
		return false, "not checked yet"
	case now.Sub(s.answered) > healthTimeout:
		return false, "the load balancer has not responded for " + now.Sub(s.answered).Round(time.Second).String()
	case s.fit:
		return true, ""
	}
	return false, s.why
}

// fitness polls the callback in a separate goroutine, because it may hang.
type fitness struct {
	changed chan struct{}
	done    chan struct{}

	mu     sync.Mutex
	way    string
	steady debouncer
}

func watchFitness(ask Fitness, way string) *fitness {
	f := &fitness{changed: make(chan struct{}, 1), done: make(chan struct{}), way: way}
	f.ask(ask)
	go f.run(ask)
	return f
}

func (f *fitness) run(ask Fitness) {
	ticks := time.NewTicker(healthInterval)
	defer ticks.Stop()
	for {
		select {
		case <-f.done:
			return
		case <-ticks.C:
			f.ask(ask)
		}
	}
}

func (f *fitness) ask(ask Fitness) {
	f.mu.Lock()
	way := f.way
	f.mu.Unlock()
	fit, why := ask(way)
	f.mu.Lock()
	was := f.steady.fit
	f.steady.answer(time.Now(), fit, why)
	changed := was != f.steady.fit
	f.mu.Unlock()
	if changed {
		select {
		case f.changed <- struct{}{}:
		default:
		}
	}
}

func (f *fitness) now() (bool, string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.steady.state(time.Now())
}

func (f *fitness) use(way string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.way = way
}

func (f *fitness) stop() { close(f.done) }
