package drill

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
)

// Measure is a kind of impact on users. Its value is its key among the drill budgets in the cluster file.
type Measure string

// The measures.
const (
	Reads       Measure = "apiReadGap"
	Writes      Measure = "apiWriteGap"
	Watch       Measure = "watchGap"
	Address     Measure = "addressGap"
	PodAPI      Measure = "podAPIGap"
	PodWatch    Measure = "podWatchGap"
	Service     Measure = "serviceGap"
	DNS         Measure = "dnsGap"
	Leadership  Measure = "leaderGap"
	PodRecovery Measure = "podRecovery"
)

var measures = []Measure{Reads, Writes, Watch, Address, PodAPI, PodWatch, Service, DNS, Leadership, PodRecovery}

// Title describes who is affected, and how.
func (m Measure) Title() string {
	return cmp.Or(map[Measure]string{Reads: "reads stall", Writes: "writes stall", Watch: "watches stall",
		Address: "the virtual IP is unreachable",
		PodAPI:  "API requests from pods fail", PodWatch: "pods' open API connections stall",
		Service: "requests to Services fail", DNS: "DNS lookups fail",
		Leadership: "no controller or scheduler leader", PodRecovery: "a pod is missing"}[m], string(m))
}

// Durations that are not configurable by flags.
const (
	// slack is added to every bound, for the request itself and a new connection.
	slack = 450 * time.Millisecond
	// An API server stays in the kubernetes Service until its lease expires and another server reconciles the endpoints.
	endpointLease, endpointTidy = 15 * time.Second, 10 * time.Second
	// proxySync is the time from an endpoint change to kube-proxy's rules.
	proxySync = 2 * time.Second
	// podLag is how much later a node's quorate-lb fails over connections to the kubernetes Service than those of its own clients.
	podLag = 200 * time.Millisecond
	// etcdKeepalive is how long an API server waits for an unresponsive member. redial is how long it waits before retrying a member that
	// refused the connection.
	etcdKeepalive, redial = 40 * time.Second, 1200 * time.Millisecond
	// backOff is the time until an API server's fourth attempt to reach etcd, after pauses of 1, 1.6, 2.6 and 4.1 s.
	backOff = 9300 * time.Millisecond
	// respawn is the time allowed for systemd to restart a killed service.
	respawn = 3 * time.Second
	// runtimeMissed is the time until a kubelet reports that its runtime is down.
	runtimeMissed = 45 * time.Second
	// podStart is the time allowed for the node to be tainted, and for a pod to be scheduled, start and become ready.
	podStart = 10 * time.Second
	// keepalivedChecks is the time until Keepalived considers HAProxy failed.
	keepalivedChecks = 3 * time.Second
	// open is the bound of an impact that lasts as long as the fault.
	open = 1000 * time.Hour
)

// bound is the maximum duration of an impact.
type bound struct {
	most time.Duration
	why  string
}

// forecast computes the bounds for a set of faults.
type forecast struct {
	*Setup
	faults  []Fault
	serving []model.HostID // the API servers that keep serving during the faults
	bounds  map[Measure]bound
	leases  []model.Component // the components whose leader changes
	outage  []string
}

// raise raises the bounds of the given measures to most, so that each keeps its worst cause.
func (p *forecast) raise(most time.Duration, why string, of ...Measure) {
	for _, m := range of {
		if most > p.bounds[m].most {
			p.bounds[m] = bound{min(most, open), why}
		}
	}
}

// clients are the measures for clients of the endpoint.
var clients = []Measure{Reads, Writes, Watch}

// waiters are the measures that stall whenever etcd does.
var waiters = []Measure{Reads, Writes, Watch, PodWatch}

// Predict returns the impact that the named drill would have now.
func (setup *Setup) Predict(name string) (Drill, error) {
	faults, err := setup.Resolve(name)
	if err != nil {
		return Drill{Name: name}, err
	}
	then := setup.Have.Clone()
	d := Drill{Name: name, faults: faults}
	for _, f := range faults {
		f.Interim(&then)
		d.Faults = append(d.Faults, f.String())
	}
	p := &forecast{Setup: setup, faults: faults, serving: then.Serving(), bounds: map[Measure]bound{}}
	for _, part := range []func(Fault){p.etcd, p.apiServer, p.address, p.leadership, p.pods} {
		for _, f := range faults {
			part(f)
		}
	}
	p.outages(then)
	d.Outage, d.leases = strings.Join(p.outage, "; "), p.leases
	for _, m := range measures {
		b, felt := p.bounds[m]
		if m == Address && setup.holder() == "" || !felt && (m == Leadership || m == PodRecovery) {
			continue
		}
		figure := Figure{Measure: m, Why: b.why, Budget: seconds.Seconds(setup.Goal.File.Spec.Drills.Budget(string(m)))}
		if b.most < open {
			figure.Predicted = seconds.Seconds(b.most + slack)
		}
		d.Figures = append(d.Figures, figure)
	}
	return d, nil
}

func (p *forecast) outages(then model.Cluster) {
	stops := func(what string, of ...Measure) {
		p.outage = append(p.outage, what)
		p.raise(open, what, of...)
	}
	health := then.Health()
	// Nothing recovers without the API.
	all := slices.Concat(clients, []Measure{PodAPI, PodWatch, Address}, slices.Collect(maps.Keys(p.bounds)))
	from := p.probeHost(p.faults)
	stranded := slices.DeleteFunc(health.Stranded, func(id model.HostID) bool { return hit(p.faults, id) && id != from })
	switch {
	case !health.Etcd:
		stops("etcd has no quorum", all...)
	case !health.API:
		stops("no API server responds", all...)
	case len(stranded) > 0:
		stops(plan.Hosts(stranded)+" cannot reach an API server", all...)
	case p.holder() != "" && p.last(func(id model.HostID) bool { return then.At(id).Up() && then.At(id).CarriesVIP() }) == "":
		stops("no host can hold the virtual IP", Reads, Writes, Watch, Address)
	default:
		for _, client := range lists.Without(p.Have.Health().Clients, health.Clients) {
			stops(client.Name + " will be cut off")
		}
	}
	if len(p.DNS) > 0 && p.last(func(id model.HostID) bool {
		return len(p.DNS[id]) > 0 && !slices.ContainsFunc(p.faults,
			func(f Fault) bool { return f.Host == id && (f.takes(coreDNS) || f.takesNode() || p.outlastsNode(f)) })
	}) == "" {
		stops("no CoreDNS pod is serving", DNS)
	}
}

// etcd predicts elections: a follower starts one between one and two timeouts after it last heard from the leader.
func (p *forecast) etcd(f Fault) {
	if !f.takes(model.Etcd) || !p.Have.At(f.Host).Runs(model.Etcd) {
		return
	}
	if f.Host == p.Have.Leader {
		change, why := 2*p.timeout(model.Etcd, "election-timeout", time.Second), "etcd elects a leader"
		if f.Action == Stop {
			change, why = redial, "the etcd leader transfers leadership"
		} else {
			p.raise(change+p.LocalLB.Interval, why, PodAPI)
		}
		if p.LocalLB.EtcdReset {
			change, why = change+redial, why+", and API servers reconnect"
		}
		p.raise(change+p.LocalLB.Interval, why, waiters...)
	}
	for _, id := range p.serving {
		switch h := p.Have.Hosts[id]; {
		case !h.EtcdServers().Has(f.Host):
		case f.Action == DiskSlow:
			p.raise(open, "a slow member passes its health checks and stays in use", append(waiters, PodAPI)...)
		case f.silent() && h.EtcdVia.Or(model.Route{}).Kind == model.EachDirectly:
			p.raise(etcdKeepalive, "API servers keep using an unresponsive member until their keepalive times out", append(waiters, PodAPI)...)
		case !f.silent():
			p.raise(redial, "API servers connect to another member", waiters...)
		case id == f.Host || !h.Runs(model.Etcd):
			p.raise(p.LocalLB.Standing+p.LocalLB.Interval, "load balancers take the member out of rotation", waiters...)
		}
	}
}

// restarts reports whether a killed process restarts immediately. A kubelet may back off, and adopted units may not restart at
// all.
func (setup *Setup) restarts(f Fault) bool {
	return f.Action == Kill && !f.Pod && !setup.Goal.Layout.Origins.Cloned(model.Kubelet)
}

// address predicts virtual IP failover, which takes between three and four advertisement intervals.
func (p *forecast) address(f Fault) {
	if f.Host != p.holder() || !slices.ContainsFunc(model.Balancers, f.takes) {
		return
	}
	away := 4 * time.Duration(p.Goal.File.Spec.LoadBalancer.VIP.AdvertMilliseconds) * time.Millisecond
	if f.Of == model.HAProxy {
		away = keepalivedChecks + away/4
	}
	p.raise(away, "another host takes over the virtual IP", Address)
	p.raise(2*away, "connections to the virtual IP are reset by its new holder when they retransmit", clients...)
}

// leadership predicts leader elections: candidates poll a lease every 1 to 2.2 retry periods, to see both its last renewal and its
// expiry.
func (p *forecast) leadership(f Fault) {
	for _, v := range leased {
		l := p.Leases[v]
		if l.Holder != f.Host || !f.takes(v) && (slices.Contains(p.serving, f.Host) || p.restarts(f) && f.Of != model.APIServer) ||
			slices.Contains(p.leases, v) {
			continue
		}
		p.leases = append(p.leases, v)
		retry := p.timeout(v, "leader-elect-retry-period", 2*time.Second)
		if v == model.Scheduler && f.Of == v && f.Action == Stop && len(p.faults) == 1 { // another fault may cut it off from the API
			p.raise(retry*22/10, "a stopping scheduler releases its lease", Leadership)
		} else {
			p.raise(l.For+retry*44/10, "another instance takes over when the lease expires", Leadership)
		}
		if p.last(func(id model.HostID) bool { return p.Have.At(id).Runs(v) && !hit(p.faults, id) }) == "" {
			p.raise(open, "there is no other "+v.String(), Leadership)
		}
	}
}

// takesNode reports whether the node becomes NotReady if the fault lasts.
func (f Fault) takesNode() bool {
	return f.Action != Partition && f.Action != Kill && (f.takes(model.Kubelet) || f.takes(model.Containerd))
}

// evicts reports whether the fault is held until one of the node's pods runs elsewhere.
func (setup *Setup) evicts(f Fault) bool {
	return f.takesNode() && f.lasts() && f.Action != Crash && (f.Action != Hang || f.Of != model.Containerd) &&
		setup.Have.Hosts[f.Host].Roles.Has(model.Worker)
}

// outlastsNode reports whether a static pod is kept stopped until its node may be NotReady. A kubelet renews its lease every 10 s.
func (p *forecast) outlastsNode(f Fault) bool {
	return f.holdsKubelet() && p.held > p.nodeGrace()-10*time.Second
}

// nodeGrace returns how long a node stays Ready after its last heartbeat.
func (p *forecast) nodeGrace() time.Duration {
	grace := 50 * time.Second
	if release.Minor(p.Goal.File.Spec.Kubernetes.Version) < 32 {
		grace = 40 * time.Second
	}
	return p.timeout(model.ControllerManager, "node-monitor-grace-period", grace)
}

func (p *forecast) pods(f Fault) {
	lost := p.nodeGrace() + p.timeout(model.ControllerManager, "node-monitor-period", 5*time.Second)
	if f.Of == model.Containerd {
		lost = runtimeMissed
	}
	if slices.Contains(p.leases, model.ControllerManager) { // the next leader restarts the timeout
		lost += p.bounds[Leadership].most
	}
	const listed = "Services route to the node's pods until it is marked unreachable"
	if f.takesHost() && p.Have.Hosts[f.Host].Roles.Has(model.Worker) {
		p.raise(lost+proxySync, listed, Service)
	}
	switch {
	case f.Action == Partition && slices.Contains(f.From, p.probeHost(p.faults)):
		p.raise(open, "the node stays ready, and Services route to it", Service, DNS)
		if !p.podsFailOver() {
			p.raise(open, "the node stays ready, and Services route to it", PodAPI, PodWatch)
		}
	case f.takesHost() && f.Action != Partition && len(p.DNS[f.Host]) > 0:
		p.raise(lost+proxySync, listed, DNS)
	case f.Of == coreDNS && f.Action == Hang:
		p.raise(cmp.Or(p.DNSNoticed, open)+proxySync, "the pod fails its probes", DNS)
	case f.Of == coreDNS:
		p.raise(proxySync, "the kubelet detects that the pod has exited", DNS)
	}
	if p.evicts(f) && p.nodes(p.faults) > 0 {
		p.raise(lost+toleration+podStart, fmt.Sprintf("the node is marked unreachable, which this pod tolerates for %s", toleration), PodRecovery)
	}
}

// nodes counts the nodes without a fault.
func (setup *Setup) nodes(faults []Fault) (n int) {
	for id, h := range setup.Have.Hosts {
		n += model.Ordinal(h.Roles.Node() && !hit(faults, id))
	}
	return n
}
