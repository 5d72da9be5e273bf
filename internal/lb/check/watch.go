package check

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/health"
)

// Sink receives the results of a way's checks. Its methods are called from one goroutine and must not block.
type Sink interface {
	// Checked receives the state of all backends, and the actions to take.
	Checked(views []health.View, do health.Do, lags int)
	// Answered is called when a check has completed or timed out.
	Answered(key string, a health.Answer, took time.Duration)
}

// Plan lists the backends that a Watcher checks, and how it checks them.
type Plan struct {
	Settings health.Settings
	Ask      Factory
	Backends []Watched
}

// Watched is a backend in a Plan. Its Key is unique, even if an earlier backend had the same name.
type Watched struct {
	config.Backend
	Key  string
	Mode health.Mode
	// Relayed, if not nil, counts the bytes that the backend has sent to clients.
	Relayed *atomic.Int64
}

// Watcher continuously checks the backends of one way.
type Watcher struct {
	sink    Sink
	machine *health.Machine
	ask     Factory
	plan    map[string]Watched
	askers  map[string]Checker
	heard   map[string]context.CancelFunc // unsubscribes from peer reports, by address and key

	listened time.Time        // when connection activity was last sampled
	counted  time.Time        // when relayed was
	relayed  map[string]int64 // Watched.Relayed, by key

	ctx     context.Context
	cancel  context.CancelFunc
	calls   chan func(now time.Time) health.Do
	answers chan answer
	done    chan struct{}
	running sync.WaitGroup
}

type answer struct {
	question health.Question
	answer   health.Answer
	took     time.Duration
}

// Watch starts checking immediately. Close stops it.
func Watch(p Plan, sink Sink) *Watcher {
	w := &Watcher{
		sink: sink, machine: health.New(p.Settings), plan: map[string]Watched{}, askers: map[string]Checker{},
		heard: map[string]context.CancelFunc{}, relayed: map[string]int64{},
		calls: make(chan func(time.Time) health.Do, 16), answers: make(chan answer, 64), done: make(chan struct{}),
	}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	go w.run()
	w.Set(p)
	return w
}

// Set changes the backends. Those that remain keep their state, and are checked over new connections.
func (w *Watcher) Set(p Plan) {
	w.call(func(now time.Time) health.Do {
		w.ask = p.Ask
		for name, a := range w.askers {
			a.Close()
			delete(w.askers, name)
		}
		clear(w.plan)
		clear(w.relayed)
		keys, modes := make([]string, len(p.Backends)), map[string]health.Mode{}
		for i, b := range p.Backends {
			w.plan[b.Key], keys[i], modes[b.Key] = b, b.Key, b.Mode
		}
		w.subscribe(p.Settings.Interval)
		return w.machine.Set(p.Settings, keys, modes, now)
	})
}

// Suspect triggers an immediate check of a backend. It never blocks; if the queue is full, the hint is dropped.
func (w *Watcher) Suspect(key string) {
	select {
	case w.calls <- func(now time.Time) health.Do { return w.machine.Suspect(key, now) }:
	default:
	}
}

// Close cancels all checks and waits for them.
func (w *Watcher) Close() {
	w.cancel()
	<-w.done
	w.running.Wait()
}

func (w *Watcher) call(f func(time.Time) health.Do) {
	select {
	case w.calls <- f:
	case <-w.ctx.Done():
	}
}

func (w *Watcher) run() {
	defer close(w.done)
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		select {
		case <-w.ctx.Done():
			for _, a := range w.askers {
				a.Close()
			}
			return
		case f := <-w.calls:
			w.listen()
			w.follow(f(time.Now()))
		case a := <-w.answers:
			w.take(a)
		case <-timer.C:
			// Process the queued results before any timeout.
			for range len(w.answers) {
				w.take(<-w.answers)
			}
			w.listen()
			w.follow(w.machine.Tick(time.Now()))
		}
		timer.Reset(time.Until(w.machine.Due()))
	}
}

func (w *Watcher) take(a answer) {
	w.sink.Answered(a.question.Backend, a.answer, a.took)
	w.listen()
	w.follow(w.machine.Answer(a.question.ID, a.answer, time.Now()))
}

// listenEvery limits how often connection activity is sampled, which costs a system call per connection.
const listenEvery = 20 * time.Millisecond

// listen reports signs of life from overdue backends to the state machine.
func (w *Watcher) listen() {
	now := time.Now()
	w.countRelayed(now)
	if now.Sub(w.listened) < listenEvery {
		return
	}
	for key, a := range w.askers {
		if !w.machine.Overdue(key, now) {
			continue
		}
		w.listened = now
		host, server := a.Heard()
		w.machine.Heard(key, host, server)
	}
}

// countRelayed reports the backends that have sent data to clients since its previous call.
func (w *Watcher) countRelayed(now time.Time) {
	for key, b := range w.plan {
		if b.Relayed == nil {
			continue
		}
		n := b.Relayed.Load()
		if was, known := w.relayed[key]; known && was != n {
			w.machine.Served(key, w.counted)
		}
		w.relayed[key] = n
	}
	w.counted = now
}

func (w *Watcher) follow(do health.Do) {
	for _, q := range do.Ask {
		a := w.checker(q.Backend)
		w.running.Go(func() {
			begun := time.Now()
			got := answer{question: q, answer: a.Ask(w.ctx, q)}
			got.took = time.Since(begun)
			select {
			case w.answers <- got:
			case <-w.ctx.Done():
			}
		})
	}
	w.sink.Checked(w.machine.Views(), do, w.machine.Lags())
}

func (w *Watcher) checker(key string) Checker {
	if a := w.askers[key]; a != nil {
		return a
	}
	a := w.ask(Target{Backend: w.plan[key].Backend, Lost: func() { w.Suspect(key) }, Interval: w.machine.Interval()})
	w.askers[key] = a
	return a
}
