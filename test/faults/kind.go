package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/test/benchlab"
)

// kind is a cluster under test.
type kind struct {
	name, flavour, balancer string
	port                    string        // of the load balancer that the clients use, on 127.0.0.1 of every host
	workerLB                string        // the name of the worker's route to that port
	duration                time.Duration // of a fault: somewhat more than the longest gap
}

const haproxyPort = "9443"

var kinds = []kind{
	{"builtin", "systemd", "builtin", "8443", endpoint, 24 * time.Second},
	{"nginx", "systemd", "nginx", "8443", endpoint, 54 * time.Second}, // HTTP/2 pings detect an unresponsive server after 45 s
	{"kubeadm+haproxy", "kubeadm", "nginx", haproxyPort, "HAProxy", 24 * time.Second},
}

var controlPlanes = []string{"cp1", "cp2", "cp3"}

// cluster is a lab cluster of one kind. Nothing else uses it, so its drills do not take the cluster's lock.
type cluster struct {
	*benchlab.Lab
	kind   kind
	drills *drill.Runner
}

func (c *cluster) create(ctx context.Context) error {
	if err := cmp.Or(c.Set("flavour", c.kind.flavour), c.Replace(`\nspec:\n`, "$0  loadBalancer: {kind: "+c.kind.balancer+"}\n")); err != nil {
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
