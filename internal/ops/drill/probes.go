package drill

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/client/traffic/history"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/seconds"
)

const (
	// every is the time between two reads. The rate is low, because a drill is not a load test.
	every = 250 * time.Millisecond
	// serviceTimeout is the timeout of a request to a Service.
	serviceTimeout = 2 * time.Second
	// renewal is the time within which a lease is normally renewed.
	renewal = 3 * time.Second
)

// probes send requests from one of the cluster's hosts, and use only this machine's clock.
type probes struct {
	from  host.Host
	epoch time.Time
	lanes []lane
	extra []lane // for a benchmark's routes: recorded, but not evaluated

	maxWait time.Duration // see Benchmark.MaxWait

	ctx     context.Context
	cancel  context.CancelFunc
	group   sync.WaitGroup
	probers []*traffic.Prober
	mu      sync.Mutex
	ops     []traffic.Op
}

// lane is a series of requests and the measure that it contributes to.
type lane struct {
	*traffic.Series
	of      Measure
	maxWait time.Duration
}

// gap returns the lane's measurement. A Service spreads requests over its backends, so only some of them fail.
func (l lane) gap(from, to time.Duration) time.Duration {
	if l.of == PodAPI || l.of == Service || l.of == DNS {
		return l.LongestFailure(from, to)
	}
	return l.Wait(from, to)
}

// stable reports whether a period had no failures or long waits.
func (l lane) stable(from, to time.Duration) bool {
	if l.of == Leadership { // a lease is renewed only periodically
		return l.Lane(max(from, to-renewal), to).Requests > 0
	}
	return l.LongestFailure(from, to) == 0 && l.Wait(from, to) < min(max(time.Second, l.maxWait), (to-from)*2/3)
}

func (p *probes) now() time.Duration { return time.Since(p.epoch) }

func (p *probes) lane(of Measure, name string) *traffic.Series {
	s := &traffic.Series{Name: name, Every: every, Epoch: p.epoch}
	switch of {
	case Address:
		s.Every = every * 2 / 5
	case Writes, Watch, PodWatch, Service, Leadership, PodRecovery:
		s.Every = every * 2
	}
	p.lanes = append(p.lanes, lane{s, of, p.maxWait})
	return s
}

// repeat sends a request at every tick, even while earlier ones are in flight.
func (p *probes) repeat(of Measure, name string, request traffic.Request) {
	s := p.lane(of, name)
	p.group.Go(func() { s.Send(p.ctx, serviceTimeout, request) })
}

// to returns the configuration for requests to an address. If config is nil, they use plain HTTP.
func (p *probes) to(address string, config *tls.Config) traffic.Config {
	return traffic.Config{TLS: config, Limit: serviceTimeout, Dial: traffic.Via(p.from, address)}
}

// Route is an address of the API, and the host that probes it.
type Route struct {
	Name    string
	From    host.Host
	Address string
	Servers int // how many different API servers get an open connection
}

// route probes one route to the API, with new connections and with open ones.
func (p *probes) route(r Route, config *tls.Config) error {
	base := traffic.Config{TLS: config, Every: every, Light: true, Epoch: p.epoch, Dial: traffic.Via(r.From, r.Address)}
	conns, err := spread(p.ctx, base, r.Servers)
	if err != nil {
		return fmt.Errorf("query %s: %w", r.Address, err)
	}
	for _, conn := range append([]*tls.Conn{nil}, conns...) {
		cfg, kind := base, r.Name+", new connections: "
		if conn != nil {
			kind = r.Name + ", open connections: "
		}
		record := traffic.Recorder(p.lane(Reads, kind+"reads"), p.lane(Writes, kind+"writes"))
		cfg.Run, cfg.Standing, cfg.Record = strings.ToLower(rand.Text()[:8]), conn, func(op traffic.Op) {
			record(op)
			p.mu.Lock()
			defer p.mu.Unlock()
			p.ops = append(p.ops, op)
		}
		if conn != nil {
			events := p.lane(Watch, kind+"watch")
			cfg.Watched = func(at time.Duration) { events.Add(at, at, nil) }
		}
		one, err := traffic.Start(p.ctx, cfg)
		if err != nil {
			return err
		}
		p.probers = append(p.probers, one)
	}
	return nil
}

// spread opens n connections, to different servers where possible, telling servers apart by their certificates. Duplicates stay open
// until it returns, so that a load balancer moves on to the next server.
func spread(ctx context.Context, cfg traffic.Config, n int) (chosen []*tls.Conn, err error) {
	var more []*tls.Conn
	defer func() {
		for _, c := range more {
			c.Close()
		}
	}()
	for seen := map[string]bool{}; len(chosen) < n && len(more) < 30*n; {
		conn, err := cfg.Handshake(ctx)
		if err != nil {
			more = append(more, chosen...)
			return nil, err
		}
		if shown := string(conn.ConnectionState().PeerCertificates[0].Raw); seen[shown] {
			more = append(more, conn)
		} else {
			seen[shown], chosen = true, append(chosen, conn)
		}
	}
	lack := n - len(chosen)
	chosen, more = append(chosen, more[:lack]...), more[lack:]
	return chosen, nil
}

// lookUp queries one DNS server once, because a resolver would hide a failure by retrying.
func (p *probes) lookUp(server, name, is string) func(context.Context) error {
	family := "ip4"
	if strings.Contains(is, ":") {
		family = "ip6"
	}
	return func(ctx context.Context) error {
		var queried atomic.Bool
		_, err := (&net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			if queried.Swap(true) {
				return nil, net.ErrClosed
			}
			return p.from.Dial(ctx, "tcp", net.JoinHostPort(server, "53"))
		}}).LookupIP(ctx, family, name)
		return err
	}
}

// routes starts the probes for every route to the API.
func (p *probes) routes(setup *Setup, api *kubeapi.Client, extra []Route) error {
	config, err := engine.ClientOf(setup.Observation, "quorate-drill")
	if err != nil {
		return err
	}
	checked := len(p.lanes)
	for _, r := range extra {
		if err := p.route(r, config); err != nil {
			return err
		}
	}
	p.lanes, p.extra = p.lanes[:checked], slices.Clone(p.lanes[checked:])
	file, servers := setup.Goal.File, len(setup.Have.Serving())
	to := engine.EndpointFrom(setup.Observation, model.HostID(p.from.Name()))
	if file.Spec.ControlPlaneEndpoint == "" {
		to = file.Endpoint()
	}
	if err := p.route(Route{"endpoint", p.from, to, servers}, config); err != nil {
		return err
	}
	if setup.holder() != "" {
		shared := net.JoinHostPort(file.Spec.VIPAddress(), fmt.Sprint(file.EndpointPort()))
		p.repeat(Address, "virtual IP", p.to(shared, nil).Connect)
		if file.Spec.LoadBalancer.OnEveryHost() { // otherwise the virtual IP is the endpoint
			err = p.route(Route{"virtual IP", p.from, shared, 1}, config)
		}
	}
	inside := file.Spec.Network.APIService()
	p.repeat(PodAPI, "kubernetes Service", p.to(inside.String(), config).Get("/api/v1/namespaces/default"))
	if err != nil {
		return err
	}
	return p.podWatches(api, p.to(inside.String(), config), servers)
}

// workloads starts the canary's probes.
func (p *probes) workloads(setup *Setup, c *canary) {
	p.repeat(Service, "ClusterIP", p.to(net.JoinHostPort(c.clusterIP, "80"), nil).Get("/health"))
	node := setup.Have.Hosts[model.HostID(p.from.Name())].Address
	p.repeat(Service, "NodePort", p.to(net.JoinHostPort(node, c.nodePort), nil).Get("/health"))
	network := setup.Goal.File.Spec.Network
	if server, err := setup.Goal.File.Spec.PodDNS(); err == nil && len(setup.DNS) > 0 {
		p.repeat(DNS, "DNS", p.lookUp(server, canaryName+".kube-system.svc."+network.DNSDomain+".", c.clusterIP))
	}
}

// renewals records a response whenever a lease is renewed.
func (p *probes) renewals(api *kubeapi.Client, v model.Component) {
	var seen sync.Map
	p.repeat(Leadership, v.String()+" lease", func(ctx context.Context) error {
		l, err := leaseOf(ctx, api, v)
		if _, old := seen.LoadOrStore(l.renewed, true); old || err != nil {
			return traffic.ErrSkip
		}
		return nil
	})
}

// stop verifies every acknowledged write, and checks the history for linearizability.
func (p *probes) stop(ctx context.Context) (w WriteCheck, err error) {
	p.cancel()
	p.group.Wait()
	ctx, cancel := context.WithTimeout(ctx, 2*hostLimit)
	defer cancel()
	host.Each(p.probers, func(_ int, one *traffic.Prober) {
		report, failed := one.Stop(ctx)
		p.mu.Lock()
		defer p.mu.Unlock()
		w.Acknowledged, w.Lost, err = w.Acknowledged+report.Writes, w.Lost+len(report.Lost), cmp.Or(err, failed)
	})
	checked := history.Check(p.ops, hostLimit)
	w.History, w.Why = checked.Verdict.String(), checked.Why
	return w, err
}

// timeline merges the lanes that have the same name.
func (p *probes) timeline(from, to time.Duration) (all []traffic.Lane) {
	for _, l := range p.lanes {
		one := l.Lane(from, to)
		one.Waits = slices.DeleteFunc(one.Waits, func(w [2]seconds.Seconds) bool {
			return l.of == Leadership &&
				(w[1]-w[0]).Duration() < renewal
		})
		if i := slices.IndexFunc(all, func(o traffic.Lane) bool { return o.Name == one.Name }); i < 0 {
			all = append(all, one)
		} else {
			o := &all[i]
			o.Requests, o.Failed, o.Waits = o.Requests+one.Requests, append(o.Failed, one.Failed...), append(o.Waits, one.Waits...)
		}
	}
	return all
}
