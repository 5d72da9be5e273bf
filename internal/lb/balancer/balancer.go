package balancer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/relay"
	"quorate.dev/quorate/internal/lb/witness"
	"quorate.dev/quorate/internal/util/lists"
)

// Every is the interval at which rates are sampled and removed backends are cleaned up.
const Every = time.Second

// Balancer runs all ways of one process. A way is an entry of the configuration: listen addresses, a health check and backends.
type Balancer struct {
	log  *slog.Logger
	etcd relay.Gate // for the sessions of all ways that lead to etcd

	applying sync.Mutex // held for the whole of Apply, Drain and Close
	mu       sync.Mutex // guards the fields below
	ways     []*way
	file     config.File
	digest   string
	loaded   time.Time
	invalid  string // why a newer configuration was rejected
	refused  int64
	changes  []Change
	changed  chan struct{} // closed at the next change
	draining bool
	started  time.Time
	stop     chan struct{}
	witness  *witness.Hub
}

// New returns a balancer without ways.
func New(log *slog.Logger) *Balancer {
	b := &Balancer{log: log, started: time.Now(), stop: make(chan struct{}), changed: make(chan struct{}), witness: witness.New()}
	go b.cleanup()
	return b
}

func (b *Balancer) cleanup() {
	ticks := time.NewTicker(Every)
	defer ticks.Stop()
	for {
		select {
		case <-b.stop:
			return
		case <-ticks.C:
			for _, w := range b.snapshot() {
				w.cleanup(time.Now()) // a tick carries the time at which it was due
			}
		}
	}
}

func (b *Balancer) snapshot() []*way {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.ways)
}

// ErrDraining is returned by Apply when the process is shutting down.
var ErrDraining = errors.New("this process is draining and accepts no new configuration")

// Apply activates a valid configuration, and returns once new listeners are accepting. On error, nothing changes. digest
// identifies the file in status reports.
func (b *Balancer) Apply(f config.File, digest string) error {
	if b.View().Draining {
		return ErrDraining
	}
	b.applying.Lock()
	defer b.applying.Unlock()
	old := b.snapshot()
	find := func(name string) *way {
		w, _ := lists.Find(old, func(w *way) bool { return w.name == name })
		return w
	}
	var ready []prepared
	for _, c := range f.Ways {
		p, err := prepare(c)
		if err != nil {
			return fmt.Errorf("way %s: %w", c.Name, err)
		}
		ready = append(ready, p)
	}
	for _, p := range ready {
		if err := p.listen(find(p.conf.Name), f.VirtualAddresses()); err != nil {
			for _, p := range ready {
				p.abandon()
			}
			return fmt.Errorf("way %s: %w", p.conf.Name, err)
		}
	}
	limits := b.limits(f)
	var ways []*way
	for i, p := range ready {
		w := find(p.conf.Name)
		if w == nil {
			w = newWay(p.conf.Name, b.log, b.witness, &b.etcd, b.note)
		}
		w.commit(p, limits[i], f.Drain.Std())
		ways = append(ways, w)
	}
	for _, w := range old {
		if !slices.Contains(ways, w) {
			go w.retire(f.Drain.Std())
		}
	}
	for _, w := range ways {
		w.awaitFirstChecks(w.firstCheckTimeout())
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ways, b.file, b.digest, b.loaded, b.invalid = ways, f, digest, time.Now(), ""
	return nil
}

// retire drains a way that was removed from the configuration.
func (w *way) retire(most time.Duration) {
	w.stopAccepting(settleTime)
	for end := time.Now().Add(most); w.live.Load() > 0 && time.Now().Before(end); {
		time.Sleep(Every)
	}
	w.close()
}

// limits fits the ways' connection limits to the file descriptor limit: two per connection, plus a reserve.
func (b *Balancer) limits(f config.File) []int64 {
	const others = 256
	var wanted int64
	for _, w := range f.Ways {
		wanted += int64(w.MaxConnections)
	}
	have := wanted
	var r unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &r); err == nil {
		have = max(1, (int64(min(r.Cur, 1<<40))-others)/2)
	}
	limits := make([]int64, len(f.Ways))
	for i, w := range f.Ways {
		limits[i] = int64(w.MaxConnections)
		if have < wanted {
			limits[i] = max(1, limits[i]*have/wanted)
			b.log.Warn("maxConnections was lowered to fit the open file limit; next: raise LimitNOFILE",
				"way", w.Name, "wanted", w.MaxConnections, "limit", limits[i])
		}
	}
	return limits
}

// Invalid records why a newer configuration was rejected.
func (b *Balancer) Invalid(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.invalid = err.Error()
	b.refused++
}

func (b *Balancer) note(c Change) {
	c.Backend = c.Backend[:strings.LastIndexByte(c.Backend, '@')]
	b.log.Info("backend changed", "way", c.Way, "backend", c.Backend, "from", c.From.String(), "to", c.To.String(), "reason", c.Reason)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.changes = append(b.changes, c)
	b.changes = b.changes[max(0, len(b.changes)-keptChanges):]
	close(b.changed)
	b.changed = make(chan struct{})
}

// Changed returns a channel that is closed when a backend next changes its state.
func (b *Balancer) Changed() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.changed
}

// Drain stops accepting connections, and returns when the last session has ended or ctx is done.
func (b *Balancer) Drain(ctx context.Context) {
	b.applying.Lock()
	defer b.applying.Unlock()
	b.mu.Lock()
	b.draining = true
	b.mu.Unlock()
	var closing sync.WaitGroup
	for _, w := range b.snapshot() {
		closing.Go(func() { w.stopAccepting(settleTime) })
	}
	closing.Wait()
	ticks := time.NewTicker(Every / 10)
	defer ticks.Stop()
	for b.live() > 0 && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-ticks.C:
		}
	}
}

func (b *Balancer) live() (n int64) {
	for _, w := range b.snapshot() {
		n += w.live.Load()
	}
	return n
}

// Close stops immediately and closes all sessions.
func (b *Balancer) Close() {
	b.applying.Lock()
	defer b.applying.Unlock()
	close(b.stop)
	b.witness.Set(witness.Lost)
	var closing sync.WaitGroup
	for _, w := range b.snapshot() {
		closing.Go(w.close)
	}
	closing.Wait()
}

// View is a snapshot of the balancer, for the statistics page and metrics.
type View struct {
	Started, Loaded time.Time
	Digest, Stamp   string
	Invalid         string // why a newer configuration was rejected
	RefusedFiles    int64
	Draining        bool
	Ways            []WayView
	Changes         []Change // oldest first
}

// View returns the current state.
func (b *Balancer) View() View {
	b.mu.Lock()
	v := View{
		Started: b.started, Loaded: b.loaded, Digest: b.digest, Stamp: b.file.Stamp, Invalid: b.invalid,
		RefusedFiles: b.refused, Draining: b.draining, Changes: slices.Clone(b.changes),
	}
	ways := slices.Clone(b.ways)
	b.mu.Unlock()
	v.Ways = lists.Map(ways, (*way).view)
	return v
}
