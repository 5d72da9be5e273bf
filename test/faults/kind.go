package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/wait"
	"quorate.dev/quorate/test/benchlab"
	"quorate.dev/quorate/test/podclient"
)

// kind is a cluster under test.
type kind struct {
	name, flavour, balancer string
	port                    string        // of the load balancer that the clients use, on 127.0.0.1 of every host
	workerLB                string        // the name of the worker's route to that port
	duration                time.Duration // of a fault: somewhat more than the longest gap
	runs                    int           // of the faults that have a target
}

const (
	haproxyPort = "9443"
	// losesLeadership is how long a fault must last for a controller that does not fail over to lose its lease.
	losesLeadership = podclient.RetryPeriod + podclient.RenewDeadline + time.Second
)

var kinds = []kind{
	{"builtin", "systemd", "builtin", "8443", endpoint, losesLeadership, 5},
	{"nginx", "systemd", "nginx", "8443", endpoint, traffic.GivesUp + 4*time.Second, 1},
	{"kubeadm+haproxy", "kubeadm", "nginx", haproxyPort, "HAProxy", traffic.GivesUp + 4*time.Second, 1},
}

var controlPlanes = []string{"cp1", "cp2", "cp3"}

// cluster is a lab cluster of one kind. Nothing else uses it, so its drills do not take the cluster's lock.
type cluster struct {
	*benchlab.Lab
	kind   kind
	drills *drill.Runner
	pod    *podclient.Pod
}

func (c *cluster) create(ctx context.Context) error {
	settings := fmt.Sprintf("$0  loadBalancer: {kind: %s}\n  components: {kube-apiserver: {extraArgs: {%s: 1h}}}\n",
		c.kind.balancer, restartFlag)
	if err := cmp.Or(c.Set("flavour", c.kind.flavour), c.Replace(`\nspec:\n`, settings)); err != nil {
		return err
	}
	if _, err := c.Apply(ctx); err != nil || c.kind.port != haproxyPort {
		return err
	}
	return c.installHAProxy(ctx)
}

// connect prepares the drills.
func (c *cluster) connect() error {
	file, _, err := spec.Load(c.File)
	if err != nil {
		return err
	}
	which := c.Name + "/$QUORATE_HOST"
	file.Spec.Drills.Power = &spec.Power{Off: c.Binary + " lab power-off --hard " + which, On: c.Binary + " lab power-on " + which}
	hosts := map[model.HostID]host.Host{}
	for _, h := range file.Spec.Hosts {
		hosts[model.HostID(h.Name)] = host.New(host.Config{Name: h.Name, Address: h.Address, KeyFile: c.KeyFile, KnownHostsFile: c.Known})
	}
	versions, err := goal.VersionsOf(file)
	c.drills = &drill.Runner{Engine: engine.New(file, goal.Artifacts{Versions: versions}, hosts), File: file, Hosts: hosts,
		For: c.kind.duration, AcceptOutage: true}
	return err
}

// preparePod starts the pod once the cluster is healthy.
func (c *cluster) preparePod(ctx context.Context) error {
	sc, err := c.drills.Survey(ctx)
	for end := time.Now().Add(time.Minute); err == nil && len(sc.Flaws) > 0 && time.Now().Before(end) && wait.Sleep(ctx, time.Second); {
		sc, err = c.drills.Survey(ctx)
	}
	if err != nil {
		return err
	}
	return c.startPod(ctx, sc)
}

// haproxyScript installs a carefully tuned HAProxy: it checks readiness over TLS every second, and after two failures it closes the
// server's connections.
const haproxyScript = `cat >/etc/haproxy-faults.cfg <<E
global
  maxconn 4000
defaults
  mode tcp
  timeout connect 1s
  timeout client 1h
  timeout server 1h
  timeout check 1s
  option redispatch
  retries 2
frontend api
  bind 127.0.0.1:` + haproxyPort + `
  default_backend servers
backend servers
  balance leastconn
  option httpchk GET /readyz
  http-check expect status 200
  default-server check check-ssl verify none inter 1s fall 2 rise 2 on-marked-down shutdown-sessions
%sE
haproxy -c -f /etc/haproxy-faults.cfg
cat >/etc/systemd/system/haproxy-faults.service <<E
[Service]
ExecStart=/usr/sbin/haproxy -db -f /etc/haproxy-faults.cfg
Restart=always
[Install]
WantedBy=multi-user.target
E
systemctl daemon-reload
systemctl enable -q --now haproxy-faults`

// installHAProxy starts HAProxy on every host. Only the measured clients use it; the components use quorate's load balancer.
func (c *cluster) installHAProxy(ctx context.Context) error {
	var servers string
	for _, name := range controlPlanes {
		servers += fmt.Sprintf("  server %s %s:6443\n", name, c.Address(name))
	}
	for _, h := range c.Hosts {
		if err := c.Shell(ctx, h.Name, fmt.Sprintf(haproxyScript, servers)); err != nil {
			return err
		}
	}
	return nil
}
