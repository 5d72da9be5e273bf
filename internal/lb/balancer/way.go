package balancer

import (
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/lb/check"
	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/health"
	"quorate.dev/quorate/internal/lb/relay"
	"quorate.dev/quorate/internal/lb/witness"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// acceptors is how many listeners share each address.
	acceptors = 2
	// settleTime is how long a closing listener waits for handshakes in flight (see Listener.Yield).
	settleTime = time.Second
)

// way is one entry of the configuration's ways. It routes connections from its listeners to its backends.
type way struct {
	name    string
	log     *slog.Logger
	changed func(Change)
	etcd    *relay.Gate

	backends    atomic.Pointer[[]*backend] // those that may get new connections
	limit       atomic.Int64
	slowStart   atomic.Int64
	strict      atomic.Bool
	proxy       atomic.Bool
	live        atomic.Int64
	budget      atomic.Int64
	lags        atomic.Int64
	limitLogged atomic.Int64 // when a limit was last logged, Unix seconds
	pending     list
	counts      Counts
	rates       rates
	watcher     *check.Watcher
	witness     *witness.Hub
	closing     chan struct{} // closed when it stops accepting
	closed      sync.Once

	mu          sync.Mutex
	conf        config.Way
	ask         check.Factory
	drain       time.Duration
	all         []*backend // including removed ones that still have sessions
	listeners   map[string][]*relay.Listener
	firstChecks chan struct{} // closed once every backend has been checked
	checked     bool          // used by Checked only

	homing sync.Mutex
	moved  map[*session]activity // of the sessions that moveToPreferred has seen
}

func newWay(name string, log *slog.Logger, tells *witness.Hub, etcd *relay.Gate, changed func(Change)) *way {
	w := &way{
		name: name, log: log.With("way", name), changed: changed, witness: tells, etcd: etcd,
		listeners: map[string][]*relay.Listener{}, firstChecks: make(chan struct{}), closing: make(chan struct{}),
	}
	w.backends.Store(&[]*backend{})
	w.budget.Store(hedgeBurst)
	return w
}

// prepared is a way's new configuration, after every step that can fail.
type prepared struct {
	conf      config.Way
	ask       check.Factory
	listeners map[string][]*relay.Listener // new ones
}

// prepare reads the certificates, which is the most likely step to fail.
func prepare(c config.Way) (prepared, error) {
	ask, err := check.New(c.Check)
	return prepared{conf: c, ask: ask, listeners: map[string][]*relay.Listener{}}, err
}

// listen opens the addresses that old does not have. From then on, the kernel may queue connections for them.
func (p prepared) listen(old *way, virtual []netip.Addr) error {
	for _, address := range p.conf.Listen {
		if old != nil && old.listens(address) {
			continue
		}
		at, err := config.ListenAddress(address)
		if err != nil {
			return err
		}
		for range acceptors {
			l, err := relay.Listen(at, slices.Contains(virtual, at.Addr()))
			if err != nil {
				return err
			}
			p.listeners[address] = append(p.listeners[address], l)
		}
		p.listeners[address][0].Claim()
	}
	return nil
}

func (p prepared) abandon() {
	for _, all := range p.listeners {
		for _, l := range all {
			l.Close()
		}
	}
}

func (w *way) listens(address string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.listeners[address] != nil
}

// commit activates the new configuration. limit is the maximum number of connections.
func (w *way) commit(p prepared, limit int64, drain time.Duration) {
	plan := w.take(p, limit, drain)
	if w.watcher == nil {
		w.watcher = check.Watch(plan, w)
	} else {
		w.watcher.Set(plan)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.relisten(p)
}

// take stores the new configuration, and returns the plan for the watcher. The watcher calls back into w, so it must be given the plan
// after the lock is released.
func (w *way) take(p prepared, limit int64, drain time.Duration) check.Plan {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conf, w.ask, w.drain = p.conf, p.ask, drain
	w.limit.Store(limit)
	w.slowStart.Store(int64(p.conf.SlowStart))
	w.strict.Store(p.conf.Check.Kind == config.KindEtcd)
	w.proxy.Store(p.conf.ProxyProtocol)
	var current []*backend
	for _, c := range p.conf.Backends {
		b := w.byKey(key(c))
		if b == nil {
			b = newBackend(c)
			w.all = append(w.all, b)
		}
		b.conf.Store(&c)
		b.left = time.Time{}
		current = append(current, b)
	}
	for _, b := range w.all {
		if !slices.Contains(current, b) && b.left.IsZero() {
			b.left = time.Now()
		}
	}
	w.retier()
	w.backends.Store(&current)
	return w.plan()
}

// plan lists the backends to check, both current and removed. A removed etcd member is about to leave the cluster, so no session
// may stay on it.
func (w *way) plan() check.Plan {
	shedOver := 5 * time.Second
	if w.conf.Check.Kind == config.KindEtcd {
		shedOver = 500 * time.Millisecond // there are only a few connections
	}
	p := check.Plan{Ask: w.ask, Settings: health.Settings{
		Interval: w.conf.Interval(), Timeout: w.conf.Check.Timeout.Std(), Grace: w.conf.Check.Grace.Std(),
		CutOff: w.conf.Check.CutOff.Std(), ShedOver: shedOver, ResetDelay: w.conf.Check.ResetDelay.Std(),
	}}
	for _, b := range w.all {
		mode := health.Used
		if gone := !b.left.IsZero(); gone && w.conf.Check.Kind != config.KindEtcd {
			mode = health.Left
		} else if gone || b.conf.Load().Leaving {
			mode = health.Leaving
		}
		watched := b.watched(mode)
		watched.Relayed = &b.counts.ToClient
		p.Backends = append(p.Backends, watched)
	}
	return p
}

// relisten closes addresses that are no longer configured, and starts accepting on new ones once every backend has been checked.
func (w *way) relisten(p prepared) {
	for address, all := range w.listeners {
		if !slices.Contains(p.conf.Listen, address) {
			delete(w.listeners, address)
			go closeListeners(all, settleTime)
		}
	}
	patience := w.firstCheckTimeout()
	for address, all := range p.listeners {
		w.listeners[address] = all
		for _, l := range all {
			go func() {
				w.awaitFirstChecks(patience)
				_ = l.Accept(w.accept, w.logLimited) // runs until the listener is closed
			}()
		}
	}
}

// firstCheckTimeout is how long to wait for the first check results.
func (w *way) firstCheckTimeout() time.Duration { return 2 * w.conf.Check.Timeout.Std() }

// awaitFirstChecks returns once every backend has been checked.
func (w *way) awaitFirstChecks(patience time.Duration) {
	select {
	case <-w.firstChecks:
	case <-time.After(patience):
	}
}

// closeListeners closes the listeners of one address, after handshakes in flight have had time to complete and be accepted.
func closeListeners(all []*relay.Listener, settle time.Duration) {
	if settle > 0 {
		all[0].Yield(len(all))
		time.Sleep(settle)
	}
	for _, l := range all {
		for end := time.Now().Add(5 * settle); l.Waiting() > 0 && time.Now().Before(end); {
			time.Sleep(5 * time.Millisecond) // accepting is lagging behind
		}
		l.Close()
	}
}

// stopAccepting returns when all listeners are closed.
func (w *way) stopAccepting(settle time.Duration) {
	w.closed.Do(func() { close(w.closing) })
	w.mu.Lock()
	var closing sync.WaitGroup
	for address, all := range w.listeners {
		delete(w.listeners, address)
		closing.Go(func() { closeListeners(all, settle) })
	}
	w.mu.Unlock()
	closing.Wait()
}

// close stops the way and closes its remaining sessions.
func (w *way) close() {
	w.stopAccepting(0)
	w.watcher.Close()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, b := range w.all {
		for _, s := range b.sessions.oldest(1) {
			s.Reset()
		}
	}
}

// cleanup drops removed backends whose sessions have ended or timed out, and moves sessions back to preferred backends.
func (w *way) cleanup(now time.Time) {
	w.rates.add(w.counts.Connections.Load())
	if plan, changed := w.forget(now); changed {
		w.watcher.Set(plan)
	}
	w.moveToPreferred(now)
}

func (w *way) forget(now time.Time) (plan check.Plan, changed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := len(w.all)
	w.all = slices.DeleteFunc(w.all, func(b *backend) bool {
		if b.left.IsZero() {
			return false
		}
		if now.Sub(b.left) >= w.drain {
			for _, s := range b.sessions.oldest(1) {
				s.Reset()
			}
		}
		return b.tries.Load() == 0
	})
	return w.plan(), len(w.all) < n
}

func (w *way) byKey(k string) *backend {
	b, _ := lists.Find(w.all, func(b *backend) bool { return b.key == k })
	return b
}

// maxPending limits the connections that are waiting for a ClientHello. Beyond it the oldest is evicted, so that clients which
// send nothing cannot lock others out.
func (w *way) maxPending() int { return int(max(16, min(1024, w.limit.Load()/4))) }

// logLimited logs rejected connections, at most once a second.
func (w *way) logLimited(err error) {
	now, last := time.Now().Unix(), w.limitLogged.Load()
	if now == last || !w.limitLogged.CompareAndSwap(last, now) {
		return
	}
	if err != nil {
		w.log.Warn("a new connection was reset: no file descriptor is left; next: raise LimitNOFILE", "error", err)
		return
	}
	w.log.Warn("new connections are reset: the limit is reached; next: raise maxConnections", "limit", w.limit.Load())
}
