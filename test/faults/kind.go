package main

import (
	"context"
	"fmt"
	"time"
)

// kind is a cluster under test.
type kind struct {
	name, flavour, balancer string
	port                    string        // of the load balancer that the clients use, on 127.0.0.1 of every host
	duration                time.Duration // of a trial: somewhat more than the longest gap
}

const haproxyPort = "9443"

var kinds = []kind{
	{"builtin", "systemd", "builtin", "8443", 30 * time.Second},
	{"nginx", "systemd", "nginx", "8443", time.Minute}, // HTTP/2 pings detect an unresponsive server after 45 s
	{"kubeadm+haproxy", "kubeadm", "nginx", haproxyPort, 30 * time.Second},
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
