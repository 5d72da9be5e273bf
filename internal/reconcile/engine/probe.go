package engine

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/seconds"
)

// Probing is a probe that starts as soon as the API is reachable.
type Probing struct {
	// start begins to send requests through a host's node-local load balancer.
	start func(context.Context, *observe.Observation, model.HostID) (*traffic.Prober, error)

	mu       sync.Mutex
	busy     bool // start is running
	ended    bool
	requests *traffic.Prober
	err      error // why it could not start
	group    sync.WaitGroup

	begun         time.Time
	took          time.Duration
	reads, writes traffic.Series
}

const probeEvery = 100 * time.Millisecond

// Event returns a stopped probe's results for the journal, dated at its start.
func (p *Probing) Event(run string, r traffic.Report) Event {
	return Event{At: p.begun.UTC(), Run: run, Kind: Probed, Text: r.String(), Took: seconds.Seconds(p.took),
		Lanes: []traffic.Lane{p.reads.Lane(0, p.took), p.writes.Lane(0, p.took)}}
}

// ErrNeverQueried means that the probe never started, because the API was not reachable.
var ErrNeverQueried = errors.New("nothing was probed")

// Probe queries the cluster continuously, as a client on one of its hosts would: through that host's
// node-local load balancer. It prefers workers, because a control plane node's API server may be restarted.
// If the API is not reachable yet, it starts once Apply observes that it is. It does not start on the hosts in avoid.
func (e *Engine) Probe(ctx context.Context, ob *observe.Observation, avoid ...model.HostID) (*Probing, error) {
	p := &Probing{reads: traffic.Series{Name: "reads", Every: probeEvery}, writes: traffic.Series{Name: "writes", Every: probeEvery}}
	p.start = func(ctx context.Context, ob *observe.Observation, at model.HostID) (*traffic.Prober, error) {
		p.begun = time.Now()
		return e.startProbe(ctx, ob, at, traffic.Recorder(&p.reads, &p.writes))
	}
	if at, ok := probeHost(ob, avoid...); ok {
		var err error
		p.requests, err = p.start(ctx, ob, at)
		return p, err
	}
	e.seen = func(ob *observe.Observation) { p.saw(ctx, ob) }
	return p, nil
}

// saw starts the probe if it is not running yet and ob shows a route to the API.
func (p *Probing) saw(ctx context.Context, ob *observe.Observation) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at, ok := probeHost(ob)
	if !ok || p.busy || p.ended || p.requests != nil {
		return
	}
	p.busy = true
	ob = ob.Clone() // the engine goes on editing it
	p.group.Go(func() {
		requests, err := p.start(ctx, ob, at)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.busy, p.requests, p.err = false, requests, err
	})
}

// Stop ends the probe, and reports what the cluster's clients would have experienced.
func (p *Probing) Stop(ctx context.Context) (traffic.Report, error) {
	p.mu.Lock()
	p.ended = true
	p.mu.Unlock()
	p.group.Wait()
	switch {
	case p.requests != nil:
		p.took = time.Since(p.begun)
		return p.requests.Stop(ctx)
	case p.err != nil:
		return traffic.Report{}, fmt.Errorf("%w: %w", ErrNeverQueried, p.err)
	}
	return traffic.Report{}, fmt.Errorf("%w: the probe found no route to the API", ErrNeverQueried)
}

// Waits reports whether the probe has yet to start because the API is not reachable.
func (p *Probing) Waits() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.requests == nil
}

func (e *Engine) startProbe(ctx context.Context, ob *observe.Observation, at model.HostID,
	record func(traffic.Op)) (*traffic.Prober, error) {
	config, err := ClientOf(ob, "quorate-probe")
	if err != nil {
		return nil, err
	}
	h, to := e.observer.Hosts[at], EndpointFrom(ob, at)
	p, err := traffic.Start(ctx, traffic.Config{
		Run:  strings.ToLower(e.run),
		Dial: traffic.Via(h, to),
		TLS:  config, Every: probeEvery, Record: record,
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", at, err)
	}
	e.tell(Event{Kind: Note, Text: fmt.Sprintf("probing the API from %s, through %s", at, to)})
	return p, nil
}

// ClientOf returns the settings for an administrator with a one-day certificate who connects by the
// endpoint's name.
func ClientOf(ob *observe.Observation, name string) (*tls.Config, error) {
	return pki.AdminTLS(*ob.Shared, name, knownAs(ob))
}

// EndpointFrom returns the address at which a host reaches the endpoint.
func EndpointFrom(ob *observe.Observation, at model.HostID) string {
	end, everywhere := ob.Goal.File.Spec.ControlPlaneEndpoint, ob.Goal.File.Spec.LoadBalancer.OnEveryHost()
	if have := ob.Have.Hosts[at]; end != "" && (!everywhere || !have.HasLocalLB()) {
		return end // the host resolves the name itself
	}
	return net.JoinHostPort(layout.Loopback, probePort(ob, at))
}

// probePort returns the port of a host's node-local load balancer: the endpoint's port or, until it listens there, the port that the
// kubelet still uses.
func probePort(ob *observe.Observation, at model.HostID) string {
	port, f := fmt.Sprint(ob.Goal.File.EndpointPort()), ob.Facts[at]
	open := func(port string) bool {
		return slices.ContainsFunc(f.Listeners, func(l inspect.Listener) bool { return l.Port == port })
	}
	if u, err := url.Parse(f.Server); err == nil && !open(port) && open(u.Port()) {
		return u.Port()
	}
	return port
}

// knownAs returns the TLS server name for the API servers: the endpoint's name or, while some certificates lack that, a name that all of
// them have.
func knownAs(ob *observe.Observation) string {
	for _, id := range ob.Have.Serving() {
		if h := ob.Have.Hosts[id]; h.ServesName.Is(false) {
			return "kubernetes"
		}
	}
	if name := ob.Goal.File.EndpointHost(); !strings.Contains(name, ":") { // an IPv6 address would not be valid in a URL
		return name
	}
	return "kubernetes"
}

// probeHost returns a host from which the API is reachable through the endpoint, preferably a worker.
func probeHost(ob *observe.Observation, avoid ...model.HostID) (at model.HostID, ok bool) {
	if ob.Shared == nil {
		return "", false
	}
	serving := ob.Have.Serving()
	for _, id := range ob.Goal.IDs() {
		h := ob.Have.Hosts[id]
		worker := h.Roles.Has(model.Worker) && !h.Roles.Has(model.ControlPlane)
		routes := h.HasLocalLB() && h.Backends.Or(model.HostSet{}).Any(serving) ||
			h.Roles.Node() && ob.Have.Reaches(id, model.Route{Kind: model.SharedAddress})
		if f := ob.Goal.File; f != nil && slices.Contains([]string{spec.NoBalancer, spec.ExternalBalancer}, f.Spec.LoadBalancer.Kind) {
			// quorate runs no load balancer here.
			routes = slices.Contains(serving, id)
		}
		if ob.Goal.Base.Local() { // each node's clients take the route that its kubelet takes
			routes = ob.Have.Reaches(id, h.Via.Or(model.Route{})) || routes
		}
		if !h.Up() || !routes || slices.Contains(avoid, id) {
			continue
		}
		if !ok || worker {
			at, ok = id, true
			if worker {
				return at, true
			}
		}
	}
	return at, ok
}
