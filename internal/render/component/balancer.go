package component

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
)

// The names of the entries under ways in quorate-lb's configuration: the listeners for the API and for etcd.
const (
	APIWay  = "api"
	EtcdWay = "etcd"
)

// checkTimeout is how long a host may be unresponsive. With an interval of 250 ms, a failure is detected within a second. Servers that
// are merely slow get more time.
const checkTimeout = 500 * time.Millisecond

// Balancer renders quorate-lb for one host. It is the node-local load balancer for the API servers, the API server's route to etcd on
// control plane nodes, and a VRRP router on hosts that share a virtual IP. It checks its backends continuously, so that one that is
// unreachable, hung or unready affects clients for less than a second.
//
// It runs as the same user as nginx, because only processes of one user can share an address (SO_REUSEPORT), and either may take over
// from the other. Its etcd client key is a copy of root's.
//
// A reload rereads the configuration. If the binary has changed, a new process takes over while the old one drains.
func Balancer(in Inputs) (service.Service, error) {
	root := in.Layout
	at := root.Balancer
	in.Layout = root.For(model.Balancer)
	file, err := balancerConfig(in)
	if err != nil {
		return service.Service{}, err
	}
	text, err := file.Marshal()
	if err != nil {
		return service.Service{}, fmt.Errorf("write %s: %w", at.Config, err)
	}
	port, err := listenPort(in)
	if err != nil {
		return service.Service{}, err
	}
	binary := in.Layout.Binary(artifact.Balancer)
	second := failoverOf(in, root, binary)
	unit := balancerUnit(in, "Load balancer to the Kubernetes API servers and to etcd", append([]string{
		"X-Program=" + in.BalancerSum,
	}, second.wants...), slices.Concat([]string{
		"Type=notify",
		"NotifyAccess=all",
		"ExecStart=" + binary + " -config " + at.Config,
		"ExecReload=+/bin/sh -c '" + unitScript(lbReloadText, "@BINARY@", binary) + "'",
		"WatchdogSec=15",
		"Restart=always",
		"RestartSec=200ms",
		// SIGTERM would drain connections for up to an hour. A caller that wants that sends it explicitly.
		"KillSignal=SIGINT",
		"TimeoutStopSec=5s",
		"LimitNOFILE=131072",
	}, second.reload, holding(in, binary), binds(in.listens(port), capabilities(in)...), sandbox))
	s := service.Service{Name: in.Layout.Unit(model.Balancer), Unit: unit, Reload: true,
		Files: []service.File{{File: host.File{Path: at.Config, Content: append([]byte("# Written by quorate; changes are overwritten.\n"),
			text...)}}}}
	s.Files = append(s.Files, second.files...)
	if in.Self.ControlPlane {
		s.Certs = []string{pki.APIServerEtcdClient}
	}
	s.Verify = [][]string{s.VerifyUnit(), {binary, "-check", "-config", "{}" + at.Config}}
	if in.OldHost {
		s = s.ForOldHost()
	}
	var reads []string
	for _, w := range file.Ways {
		reads = append(reads, w.Check.CA, w.Check.Certificate, w.Check.Key)
	}
	return private(s, root, model.Balancer, reads...), nil
}

func balancerConfig(in Inputs) (config.File, error) {
	port, err := listenPort(in)
	if err != nil {
		return config.File{}, err
	}
	api := config.Way{Name: APIWay, Nodes: checkers(len(in.Nodes) + len(in.LoadBalancers)), Check: config.Check{
		Kind: config.KindReadyz, CA: in.Layout.PKI.CA.Cert, UnauthorizedIsReady: in.refusesAnonymous(),
		Timeout: config.Duration(checkTimeout), CutOff: config.Duration(min(readycheck(in), mostCutOff)), ResetDelay: resetDelay(in),
	}}
	for _, p := range in.listens(port) {
		for _, a := range listenAddresses(in) {
			api.Listen = append(api.Listen, net.JoinHostPort(a, p))
		}
	}
	for _, n := range topology.ByName(in.APIServers) {
		b := config.Backend{Name: n.Name, Address: net.JoinHostPort(n.Address, in.Layout.APIServer.Port)}
		if in.EtcdBalanced() {
			b.Witness = net.JoinHostPort(n.Address, port)
		}
		api.Backends = append(api.Backends, b)
	}
	if isNode(in.Self) && in.podFailover() {
		api.Service = in.Spec.Network.APIService().String()
	}
	listeners := []config.Way{api}
	if in.Self.ControlPlane && in.EtcdBalanced() {
		listeners = append(listeners, etcdListener(in))
	}
	f := config.File{Stamp: service.StampMark, Admin: config.Admin{Listen: net.JoinHostPort(layout.Loopback, in.Layout.Balancer.HealthPort)},
		Ways: listeners, VIPs: virtualRouter(in)}.WithDefaults()
	if in.Spec.Keep != nil {
		f.Admin.Textfile = in.Layout.Own.Keep.Metrics
	}
	if err := f.Validate(); err != nil {
		return f, fmt.Errorf("load balancer of %s: %w", in.Self.Name, err)
	}
	return f, nil
}

const (
	readycheckFlag = "etcd-readycheck-timeout"
	mostCutOff     = 3 * time.Second // the grace period of any unready backend
)

// readycheck returns how long an API server waits for etcd before it reports that it is not ready. quorate leaves the flag at its
// default, because one second is the likely, though unproven, cause of failed creates on a busy machine.
func readycheck(in Inputs) time.Duration {
	if d, err := time.ParseDuration(in.extra("kube-apiserver")[readycheckFlag]); err == nil && d > 0 {
		return d
	}
	return 2 * time.Second // the flag's default
}

func resetDelay(in Inputs) config.Duration {
	return config.Duration(time.Duration(in.Spec.LoadBalancer.ResetDelaySeconds) * time.Second)
}

func etcdListener(in Inputs) config.Way {
	client := in.Layout.PKI.Leaf(pki.APIServerEtcdClient)
	w := config.Way{Name: EtcdWay, Listen: []string{net.JoinHostPort(layout.Loopback, in.Layout.Balancer.EtcdPort)}, Check: config.Check{
		Kind: config.KindEtcd, CA: in.Layout.PKI.EtcdCA.Cert, Certificate: client.Cert, Key: client.Key, ClusterID: in.EtcdCluster,
		ResetDelay: resetDelay(in),
	}}
	for _, m := range topology.ByName(in.EtcdMembers) {
		at := net.JoinHostPort(cmp.Or(in.MembersAt[m.Name], m.Address), in.Layout.Etcd.ClientPort)
		w.Backends = append(w.Backends, config.Backend{Name: m.Name, Address: at, Preferred: m.Name == in.Self.Name})
	}
	return w
}

// checkers returns how many load balancers check each API server, rounded up to a multiple of 50 so that adding a node rarely changes the
// configuration of the others. It returns 0 for up to 50, where the check interval is constant.
func checkers(nodes int) int {
	if nodes <= 50 {
		return 0
	}
	return (nodes + 49) / 50 * 50
}

// refusesAnonymous reports whether the user's flags may block anonymous requests to /readyz. If so, a rejection counts as evidence that
// the server works.
func (c Inputs) refusesAnonymous() bool {
	_, anonymous := c.extra("kube-apiserver")["anonymous-auth"]
	_, configured := c.extra("kube-apiserver")["authentication-config"]
	return anonymous || configured
}

// FailoverTimes describes how the clients of a load balancer are affected when an API server stops responding.
type FailoverTimes struct {
	Kind     string
	Interval time.Duration // between two health checks; 0 if there are none
	// Standing is how long an open connection to the failed server lasts before it is closed.
	Standing time.Duration
	// Election is the longest that writes fail if the lost host ran the etcd leader. It is 0 if there is no other member.
	Election time.Duration
	// EtcdReset is true if writes that were sent to a lost leader fail as soon as a new one is elected, instead of after etcd's timeout.
	EtcdReset bool
	// CutOff is the longest that connections stay open to an API server that alone has lost etcd; 0 means as long as it runs. Told is
	// true if the load balancer on its host notifies the others. Otherwise the server must detect the loss itself, and its connections
	// are closed gradually from then on.
	CutOff time.Duration
	Told   bool
	// Pods is true if, on nodes with quorate-lb, connections to the kubernetes Service fail over like those to the load balancer.
	Pods bool
}

// FailoverTimesOf returns the failover times of the cluster's load balancers. nginx has no health checks, so it relies on the clients'
// HTTP/2 pings.
func FailoverTimesOf(in Inputs) (FailoverTimes, error) {
	election := electionTime(in)
	switch lb := in.Spec.LoadBalancer; lb.Kind {
	case spec.NoBalancer:
		return FailoverTimes{Kind: spec.NoBalancer, Election: election}, nil
	case spec.HAProxyBalancer:
		every := time.Duration(in.haproxy().CheckMilliseconds) * time.Millisecond
		// At worst, the next check is an interval away, times out, is retried and times out again.
		return FailoverTimes{Kind: lb.Kind, Interval: every, Standing: every + checkAgain + 2*checkHangs, Election: election}, nil
	case spec.ExternalBalancer:
		return FailoverTimes{Kind: lb.Kind, Election: election}, nil
	}
	if onlyOwn := in.Local() && len(in.Spec.Adopted.Runs) == 0; !in.Builtin() && !onlyOwn {
		return FailoverTimes{Kind: "nginx", Standing: pingAfter + pingTimeout, Election: election}, nil
	}
	f, err := balancerConfig(in)
	if err != nil {
		return FailoverTimes{}, err
	}
	api := f.Ways[0]
	// A host without a local etcd member may lose all members at once. Only its load balancer's network may be at fault then, so that
	// reports nothing.
	told := in.EtcdBalanced() && !slices.ContainsFunc(in.APIServers, func(n topology.Node) bool { return !n.Etcd })
	delay := api.Check.ResetDelay.Std()
	on := FailoverTimes{Kind: in.Spec.LoadBalancer.Kind, Interval: api.Interval(), Standing: api.Detection() + delay, Election: election,
		EtcdReset: in.EtcdBalanced(), Told: told, Pods: in.podFailover()}
	if on.Told {
		on.CutOff = config.Way{Check: api.Check}.Detection() + api.Interval() + 2*delay // on its host, and here
		return on, nil
	}
	// The API server checks etcd every half timeout, and waits one timeout. The load balancer's next check then sees the result.
	on.CutOff = readycheck(in)*3/2 + api.Interval() + api.Check.CutOff.Std() + delay
	return on, nil
}

// electionTime returns the longest time until an etcd election. A follower starts one between one and two election timeouts after it last
// heard from the leader. The default timeout is a second (https://etcd.io/docs/v3.6/tuning/#time-parameters).
func electionTime(in Inputs) time.Duration {
	if len(in.EtcdMembers) < 2 {
		return 0
	}
	timeout := time.Second
	if ms, err := strconv.Atoi(cmp.Or(in.extra("etcd")["election-timeout"], in.ElectionTimeout)); err == nil && ms > 0 {
		timeout = time.Duration(ms) * time.Millisecond
	}
	return 2 * timeout
}
