//go:build lab

package e2e

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
)

// testBuiltin tests a cluster with quorate-lb. A host drops off the network, an API server hangs, and the kind of load balancer changes,
// while clients send requests through the node-local load balancers.
func testBuiltin(t *testing.T, c *cluster) {
	for _, s := range []struct {
		name string
		test func(*testing.T, *cluster)
	}{{"one way to etcd", oneWay}, {"defragment", defragment}, {"silent host", silentHost}, {"hung API server", hungServer}, {"switch", switchKinds}} {
		if !t.Run(s.name, func(t *testing.T) { s.test(t, c) }) {
			return // the next would start with a broken cluster
		}
	}
}

// balancer sets the kind of load balancer in the cluster file.
func (c *cluster) balancer(t *testing.T, kind string) {
	t.Helper()
	c.edit(t, func(f *spec.Cluster) { f.Spec.LoadBalancer.Kind = kind })
}

// oneWay checks that an API server keeps serving, without a restart, while its local etcd member is down.
func oneWay(t *testing.T, c *cluster) {
	h := without(c.controlPlanes(), c.leader(t))[0]
	before := c.started(t, h)
	c.on(t, h, `systemctl stop etcd`)
	c.awaitKubectl(t, h+": its API server takes writes without its own etcd", h, "--server=https://127.0.0.1:6443", "create", "configmap",
		"one-way")
	c.on(t, h, `systemctl start etcd`)
	c.oneEtcd(t, c.controlPlanes()...)
	if after := c.started(t, h); after != before {
		t.Errorf("%s: the API server that started at %s has started again at %s", h, before, after)
	}
}

// defragment checks that the load balancers route API servers away from a member while it is defragmented.
func defragment(t *testing.T, c *cluster) {
	run(t, c.dir, "etcd", "defrag", "-f", c.File).want(t, 0)
	for _, h := range c.controlPlanes() {
		log := c.on(t, h, `test ! -e /run/quorate-lb/leaving && journalctl -q -o cat -u quorate-lb`)
		if !strings.Contains(log, "leaving=1") {
			t.Errorf("%s: its load balancer was not told that a member leaves:\n%s", h, log)
		}
	}
}

// started returns when a host's API server started.
func (c *cluster) started(t *testing.T, host string) string {
	t.Helper()
	return c.on(t, host, `systemctl show -p ExecMainStartTimestampMonotonic --value kube-apiserver`)
}

// silentHost drops all packets of an etcd follower's host.
func silentHost(t *testing.T, c *cluster) {
	others := without(c.controlPlanes(), c.leader(t))
	victim, through := others[0], others[1]
	c.felt(t, through, victim, func() error { return c.Cut(t.Context(), victim) })
	c.heal(t, victim)
	c.oneEtcd(t, c.controlPlanes()...)
	c.doorsSteady(t, c.of("")...)
}

// hungServer freezes an API server. Its host keeps accepting connections.
func hungServer(t *testing.T, c *cluster) {
	others := without(c.controlPlanes(), c.leader(t))
	victim, through := others[0], others[1]
	c.felt(t, through, victim, func() error { return c.Hang(t.Context(), victim, "kube-apiserver") })
	c.heal(t, victim)
	c.doorsSteady(t, c.of("")...)
}

// felt breaks a control plane node while clients send requests through the load balancers of another one and of the worker. It logs how
// long they wait, and fails if that is too long; the limits allow for slow machines.
func (c *cluster) felt(t *testing.T, through, victim string, breaks func() error) {
	t.Helper()
	u := c.users(t, through, c.workers()[0])
	u.settle(t, c, victim)
	if err := breaks(); err != nil {
		t.Fatal(err)
	}
	begun := time.Now()
	time.Sleep(mostGap + 2*time.Second) // the duration of the fault
	for _, r := range u.stop(begun) {
		t.Log(r)
		if r.Failed > 0 && r.fresh || r.Gap > mostGap {
			t.Errorf("through the door of %s: %s", r.door, r)
		}
	}
}

// switchKinds switches to nginx and back without a failed request.
func switchKinds(t *testing.T, c *cluster) {
	for _, kind := range []string{"nginx", spec.BuiltinBalancer} {
		c.balancer(t, kind)
		c.probed(t)
		confinement(t, c)
	}
	c.doorsSteady(t, c.of("")...)
}
