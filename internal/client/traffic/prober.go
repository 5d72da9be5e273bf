package traffic

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/util/seconds"
)

// Config specifies where and how to send requests.
type Config struct {
	// Dial opens a connection to the endpoint, such as a node-local load balancer.
	Dial  func(context.Context) (net.Conn, error)
	TLS   *tls.Config   // with a client certificate that may write ConfigMaps
	Run   string        // a unique name for its ConfigMaps
	Every time.Duration // default 100ms
	Limit time.Duration // a read or a write that takes longer has failed; default 5s
	// Light writes only on every other tick, and to few ConfigMaps. It is for probes that run side by side.
	Light bool
	// MaxInFlight, if not 0, limits the concurrent requests, so that a slow cluster gets fewer. Requests that hang then delay the
	// others, which inflates LongestGap.
	MaxInFlight int

	// Record, if not nil, is called serially with each completed read and write, the last ones during Stop.
	Record func(Op)
	// Watched, if not nil, is called with the time of each watch event.
	Watched func(at time.Duration)
	// Epoch is the origin of all times, for probes that share a clock. It defaults to the probe's start.
	Epoch time.Time
	// Standing, from Handshake, is a connection to use for all requests. If it breaks, its replacement is used likewise.
	Standing *tls.Conn
}

// Report is what the cluster's users would have noticed.
type Report struct {
	Requests    int             `json:"requests"`
	Failures    int             `json:"failures"`
	LongestGap  seconds.Seconds `json:"longestGapSeconds"` // without a response
	Writes      int             `json:"writes"`            // acknowledged ones
	Lost        []int           `json:"lost"`              // acknowledged, but missing at the end
	WatchBreaks int             `json:"watchBreaks"`
	Errors      []string        `json:"errors,omitempty"` // the first few, and the first of each class
	// Classes counts every failure by its cause.
	Classes map[Class]int `json:"failuresByClass,omitempty"`
}

// Add includes the report of a later probe.
func (r *Report) Add(o Report) {
	r.Requests, r.Failures, r.Writes, r.WatchBreaks = r.Requests+o.Requests, r.Failures+o.Failures, r.Writes+o.Writes,
		r.WatchBreaks+o.WatchBreaks
	r.LongestGap, r.Lost, r.Errors = max(r.LongestGap, o.LongestGap), append(r.Lost, o.Lost...), append(r.Errors, o.Errors...)
	for class, n := range o.Classes {
		if r.Classes == nil {
			r.Classes = map[Class]int{}
		}
		r.Classes[class] += n
	}
}

// String is the report in one line.
func (r Report) String() string {
	s := fmt.Sprintf("probe: %d requests, %d failed, longest gap %s, %d writes acknowledged, %d lost, watch broke %d times",
		r.Requests, r.Failures, r.LongestGap.Duration().Round(time.Millisecond), r.Writes, len(r.Lost), r.WatchBreaks)
	for _, class := range slices.Sorted(maps.Keys(r.Classes)) {
		s += fmt.Sprintf("\n  %s: %d", class, r.Classes[class])
	}
	for _, e := range r.Errors {
		s += "\n  " + e
	}
	return s
}

const (
	defaultLimit = 5 * time.Second
	keepErrors   = 5 // how many errors are reported
	keepBreaks   = 2 // how many of them may be watch errors; failed requests matter more
	// Writes rotate through this many ConfigMaps, so that overlapping ones do not conflict, and move to a new set after perSet.
	slots      = 20
	lightSlots = 3
	perSet     = 1000
)

// slot is the ConfigMap of a tick's write.
func (c Config) slot(n int) int {
	if c.Light {
		return n/perSet*lightSlots + n/2%lightSlots
	}
	return n/perSet*slots + n%slots
}

// readSlot is the ConfigMap to read before a write. It is the one written last, so that a stale response is detected.
func (c Config) readSlot(n int) int { return c.slot(max(n-1, 0)) }

// Prober is a running probe.
type Prober struct {
	cfg    Config
	cancel context.CancelFunc
	group  sync.WaitGroup
	begun  time.Time
	kept   *Client    // for a long-lived connection
	told   sync.Mutex // one Record at a time

	mu     sync.Mutex
	report Report
	last   time.Time // of the last response
	acked  []int
}

// Start creates the first ConfigMap, which must succeed, and starts probing.
func Start(ctx context.Context, cfg Config) (*Prober, error) {
	cfg.Every = cmp.Or(cfg.Every, 100*time.Millisecond)
	cfg.Limit = cmp.Or(cfg.Limit, defaultLimit)
	p := &Prober{cfg: cfg, begun: cmp.Or(cfg.Epoch, time.Now())}
	if cfg.Standing != nil {
		p.kept = cfg.Open()
	}
	if err := p.create(ctx, 0); err != nil {
		return nil, fmt.Errorf("start probing: %w", err)
	}
	ctx, p.cancel = context.WithCancel(ctx)
	p.last = time.Now()
	p.group.Go(func() { tick(ctx, cfg.Every, cfg.MaxInFlight, p.once) })
	p.group.Go(func() { p.watch(ctx) })
	return p, nil
}

// Stop ends the probe, verifies every acknowledged write, and deletes the ConfigMaps.
func (p *Prober) Stop(ctx context.Context) (Report, error) {
	p.cancel()
	p.group.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gap(time.Now())
	if p.kept != nil { // its server may be gone by now
		p.kept.Close()
		p.kept = nil
	}
	err := p.readBack(ctx)
	return p.report, err
}

// once does one read and one write, on a new connection unless the probe has a long-lived one.
func (p *Prober) once(ctx context.Context, n int) {
	client, done := p.client()
	defer done()
	// Each has the whole limit: a slow read must not be counted as a failed write.
	ask := func(what string, request func(context.Context, *Client, int) error) bool {
		ctx, cancel := context.WithTimeout(ctx, p.cfg.Limit)
		defer cancel()
		return p.note(what, request(ctx, client, n))
	}
	if !ask("read", p.read) || p.cfg.Light && n%2 == 1 {
		return
	}
	if ask("write", p.write) {
		p.mu.Lock()
		p.report.Writes++
		p.acked = append(p.acked, n)
		p.mu.Unlock()
	}
}

// note counts a response or a failure.
func (p *Prober) note(what string, err error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.report.Requests++
	now := time.Now()
	if err != nil {
		p.report.Failures++
		if p.report.Classes == nil {
			p.report.Classes = map[Class]int{}
		}
		class := classify(err)
		p.report.Classes[class]++
		if len(p.report.Errors) < keepErrors || p.report.Classes[class] == 1 {
			p.report.Errors = append(p.report.Errors, fmt.Sprintf("%s %s: %v", now.UTC().Format("15:04:05.000"), what, err))
		}
		return false
	}
	p.gap(now)
	return true
}

func (p *Prober) gap(now time.Time) {
	p.report.LongestGap = max(p.report.LongestGap, seconds.Seconds(now.Sub(p.last)))
	p.last = now
}

// lost returns the acknowledged writes that were not found.
func lost(acked []int, found map[int]bool) []int {
	var out []int
	for _, n := range acked {
		if !found[n] {
			out = append(out, n)
		}
	}
	slices.Sort(out)
	return out
}
