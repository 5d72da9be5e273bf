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

// The names of quorate-lb's ways.
const (
	APIWay  = "api"
	EtcdWay = "etcd"
)

// checkTimeout is how long a host may be silent. With the interval of 250 ms
// that is found within a second. Servers that are only slow get longer.
const checkTimeout = 500 * time.Millisecond

// Balancer is quorate-lb on one host: the front door, on control planes the way to
// etcd, and where hosts share a virtual address a virtual router. It checks API servers and members all the time, so that one that
// is silent, hangs or is not ready costs its clients less than a second.
//
// It runs as the user that nginx has: addresses are shared (SO_REUSEPORT) between
// processes of one user only, and the two change places. The key with which etcd
// is asked is a copy of root's.
//
// ExecReload: a new configuration is read again, and a new program takes over
// while the old process finishes what it has.
func Balancer(sc Inputs) (service.Service, error) {
	root := sc.Layout
	at := root.Balancer
	sc.Layout = root.For(model.Balancer)
	file, err := balancerConfig(sc)
	if err != nil {
		return service.Service{}, err
	}
	text, err := file.Marshal()
	if err != nil {
		return service.Service{}, fmt.Errorf("write %s: %w", at.Config, err)
	}
	port, err := doorPort(sc)
	if err != nil {
		return service.Service{}, err
	}
	program := sc.Layout.Binary(artifact.Balancer)
	second := failoverOf(sc, root, program)
	unit := balancerUnit(sc, "Load balancer to the Kubernetes API servers and to etcd", append([]string{
		"X-Program=" + sc.BalancerSum,
	}, second.wants...), slices.Concat([]string{
		"Type=notify",
		"NotifyAccess=all",
		"ExecStart=" + program + " -config " + at.Config,
		`ExecReload=+/bin/sh -c 'if [ /proc/$MAINPID/exe -ef ` + program + ` ]; then kill -HUP $MAINPID; else kill -USR2 $MAINPID; fi'`,
		"WatchdogSec=15",
		"Restart=always",
		"RestartSec=200ms",
		// SIGTERM would finish what it has for up to an hour: who wants that sends it by himself.
		"KillSignal=SIGINT",
		"TimeoutStopSec=5s",
		"LimitNOFILE=131072",
	}, second.reload, holding(sc, program), binds(sc.listens(port), capabilities(sc)...), sandbox))
	s := service.Service{Name: sc.Layout.Unit(model.Balancer), Unit: unit, Reload: true,
		Files: []service.File{{File: host.File{Path: at.Config, Content: append([]byte("# Written by quorate; changes are overwritten.\n"),
			text...)}}}}
	s.Files = append(s.Files, second.files...)
	if sc.Self.ControlPlane {
		s.Certs = []string{pki.APIServerEtcdClient}
	}
	s.Verify = [][]string{s.VerifyUnit(), {program, "-check", "-config", "{}" + at.Config}}
	var reads []string
	for _, w := range file.Ways {
		reads = append(reads, w.Check.CA, w.Check.Certificate, w.Check.Key)
	}
	return private(s, root, model.Balancer, reads...), nil
}

func balancerConfig(sc Inputs) (config.File, error) {
	port, err := doorPort(sc)
	if err != nil {
		return config.File{}, err
	}
	door := config.Way{Name: APIWay, Nodes: checkers(len(sc.Nodes) + len(sc.LoadBalancers)), Check: config.Check{
		Kind: config.KindReadyz, CA: sc.Layout.PKI.CA.Cert, UnauthorizedIsReady: sc.refusesAnonymous(),
		Timeout: config.Duration(checkTimeout), CutOff: config.Duration(min(readycheck(sc), mostCutOff)),
	}}
	for _, p := range sc.listens(port) {
		for _, a := range doorAddresses(sc) {
			door.Listen = append(door.Listen, net.JoinHostPort(a, p))
		}
	}
	for _, n := range topology.ByName(sc.APIServers) {
		b := config.Backend{Name: n.Name, Address: net.JoinHostPort(n.Address, sc.Layout.APIServer.Port)}
		if sc.EtcdBalanced() {
			b.Witness = net.JoinHostPort(n.Address, port)
		}
		door.Backends = append(door.Backends, b)
	}
	if isNode(sc.Self) && sc.podFailover() {
		door.Service = sc.Spec.Network.APIService().String()
	}
	ways := []config.Way{door}
	if sc.Self.ControlPlane && sc.EtcdBalanced() {
		ways = append(ways, etcdWay(sc))
	}
	f := config.File{Stamp: service.StampMark, Admin: config.Admin{Listen: net.JoinHostPort(layout.Loopback, sc.Layout.Balancer.HealthPort)},
		Ways: ways, VIPs: virtualRouter(sc)}.WithDefaults()
	if sc.Spec.Keep != nil {
		f.Admin.Textfile = sc.Layout.Own.Keep.Metrics
	}
	if err := f.Validate(); err != nil {
		return f, fmt.Errorf("load balancer of %s: %w", sc.Self.Name, err)
	}
	return f, nil
}

const (
	readycheckFlag = "etcd-readycheck-timeout"
	mostCutOff     = 3 * time.Second // as long as sessions stay anyway
)

// readycheck is how long an API server waits for etcd before it says that it is
// not ready: the flag's default. With a second, creates failed on a busy machine;
// that this was the cause is likely, not proven.
func readycheck(sc Inputs) time.Duration {
	if d, err := time.ParseDuration(sc.extra("kube-apiserver")[readycheckFlag]); err == nil && d > 0 {
		return d
	}
	return 2 * time.Second // the flag's default
}

func etcdWay(sc Inputs) config.Way {
	client := sc.Layout.PKI.Leaf(pki.APIServerEtcdClient)
	w := config.Way{Name: EtcdWay, Listen: []string{net.JoinHostPort(layout.Loopback, sc.Layout.Balancer.EtcdPort)}, Check: config.Check{
		Kind: config.KindEtcd, CA: sc.Layout.PKI.EtcdCA.Cert, Certificate: client.Cert, Key: client.Key, ClusterID: sc.EtcdCluster,
	}}
	for _, m := range topology.ByName(sc.EtcdMembers) {
		w.Backends = append(w.Backends, config.Backend{
			Name: m.Name, Address: net.JoinHostPort(m.Address, sc.Layout.Etcd.ClientPort), Preferred: m.Name == sc.Self.Name})
	}
	return w
}

// checkers is how many balancers check an API server, in steps of 50: below
// that the time between two checks is the same, and a node that joins should
// change nobody's configuration.
func checkers(nodes int) int {
	if nodes <= 50 {
		return 0
	}
	return (nodes + 49) / 50 * 50
}

// refusesAnonymous says that the user's own flags may keep the checks from
// asking /readyz: then an answer that refuses them shows that the server works.
func (c Inputs) refusesAnonymous() bool {
	_, anonymous := c.extra("kube-apiserver")["anonymous-auth"]
	_, configured := c.extra("kube-apiserver")["authentication-config"]
	return anonymous || configured
}

// FailoverTimes is what the clients of a front door feel of an API server that falls
// silent.
type FailoverTimes struct {
	Kind     string
	Interval time.Duration // between two checks; 0: there are none
	// Standing is how long a connection to it stands before it is given up.
	Standing time.Duration
	// Election is how long writes fail at most where its etcd member led, until
	// another one leads; 0: there is no other.
	Election time.Duration
	// EtcdReset says that writes which were sent to a lost leader fail when another
	// one leads, and not after etcd's own time-out.
	EtcdReset bool
	// CutOff is when connections are closed to an API server that alone has lost etcd,
	// at the latest; 0: they stay as long as it runs. Told says that its host's load
	// balancer tells the others; else it must find out itself, and they are closed from
	// then on, a few at a time.
	CutOff time.Duration
	Told   bool
	// Pods says that on nodes with quorate-lb, connections to the kubernetes Service fail over like those to the load balancer.
	Pods bool
}

// FailoverTimesOf is that of the cluster's front doors. nginx checks nothing: there
// the clients' own pings find out.
func FailoverTimesOf(sc Inputs) (FailoverTimes, error) {
	election := electionTime(sc)
	switch lb := sc.Spec.LoadBalancer; lb.Kind {
	case spec.NoBalancer:
		return FailoverTimes{Kind: spec.NoBalancer, Election: election}, nil
	case spec.HAProxyBalancer:
		every := time.Duration(sc.haproxy().CheckMilliseconds) * time.Millisecond
		// The next check is due, hangs, is repeated and hangs again.
		return FailoverTimes{Kind: lb.Kind, Interval: every, Standing: every + checkAgain + 2*checkHangs, Election: election}, nil
	case spec.ExternalBalancer:
		return FailoverTimes{Kind: lb.Kind, Election: election}, nil
	}
	if onlyOwn := sc.Local() && len(sc.Spec.Adopted.Runs) == 0; !sc.Builtin() && !onlyOwn {
		return FailoverTimes{Kind: "nginx", Standing: pingAfter + pingTimeout, Election: election}, nil
	}
	f, err := balancerConfig(sc)
	if err != nil {
		return FailoverTimes{}, err
	}
	door := f.Ways[0]
	// Without a member of its own a host may lose all at once. That could be the network
	// of its load balancer alone, which then says nothing.
	told := sc.EtcdBalanced() && !slices.ContainsFunc(sc.APIServers, func(n topology.Node) bool { return !n.Etcd })
	on := FailoverTimes{Kind: sc.Spec.LoadBalancer.Kind, Interval: door.Interval(), Standing: door.Detection(), Election: election,
		EtcdReset: sc.EtcdBalanced(), Told: told, Pods: sc.podFailover()}
	if on.Told {
		on.CutOff = config.Way{Check: door.Check}.Detection() + door.Interval()
		return on, nil
	}
	// It asks etcd every half time-out, and waits for one; then the door sees it.
	on.CutOff = readycheck(sc)*3/2 + door.Interval() + door.Check.CutOff.Std()
	return on, nil
}

// electionTime: a follower calls an election between one and two election
// time-outs after it last heard of the leader; etcd's default is a second
// (https://etcd.io/docs/v3.6/tuning/#time-parameters).
func electionTime(sc Inputs) time.Duration {
	if len(sc.EtcdMembers) < 2 {
		return 0
	}
	timeout := time.Second
	if ms, err := strconv.Atoi(cmp.Or(sc.extra("etcd")["election-timeout"], sc.ElectionTimeout)); err == nil && ms > 0 {
		timeout = time.Duration(ms) * time.Millisecond
	}
	return 2 * timeout
}
