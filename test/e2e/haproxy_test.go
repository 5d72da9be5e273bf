//go:build lab

package e2e

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
)

// failoverLimit is how long clients may wait in a benchmark while the virtual IP moves. VRRP takes three seconds.
const failoverLimit = 5 * time.Second

// failedOver checks that a client's requests succeed again after the virtual IP has moved.
func (c *cluster) failedOver(t *testing.T, fault string, r felt) {
	t.Helper()
	if t.Logf("%s: %s", fault, r); r.fresh && !r.Recovered {
		t.Errorf("%s: new connections to %s still fail", fault, c.vip())
	}
	if r.Responses == 0 || c.timed && r.Gap > failoverLimit {
		t.Errorf("%s: through %s: %s", fault, c.vip(), r)
	}
}

// testHAProxy runs a cluster behind HAProxy and Keepalived on dedicated hosts, and powers off the holder of the virtual IP under traffic.
func testHAProxy(t *testing.T, c *cluster) {
	c.behindVIP(t, spec.HAProxyBalancer)
	c.converge(t)
	w := c.workers()[0]
	c.nodesReady(t, c.controlPlanes()[0], c.of("")[0], w)
	for _, lb := range c.of(lab.RoleLoadBalancer) {
		run(t, c.dir, "doctor", "lb", "-f", c.File, "--host", lb).want(t, 0)
		if mode := c.on(t, lb, `stat -c '%a %U' /etc/quorate/haproxy/login.env`); mode != "600 root" {
			t.Errorf("%s: the login of the statistics page has mode and owner %s", lb, mode)
		}
	}
	owner := c.holder(t)
	run(t, c.dir, "status", "-f", c.File).want(t, 0).says(t, owner, "holds "+c.vip())
	u := c.users(t, w)
	time.Sleep(2 * time.Second)
	begun := time.Now()
	c.power(t, owner, false)
	c.moved(t, owner)
	time.Sleep(3 * time.Second)
	for _, r := range u.stop(begun) {
		c.failedOver(t, "power off", r)
	}
	c.power(t, owner, true)
	c.settles(t)
	if now := c.holder(t); now == owner {
		t.Errorf("%s took the address back when it returned", owner)
	}
	c.switchHAProxy(t)
}

// switchHAProxy switches to nginx on every node and back. No request may fail, except by timing out.
func (c *cluster) switchHAProxy(t *testing.T) {
	w, unit := c.workers()[0], `test ! -e /etc/systemd/system/"$1".service`
	c.shared, c.config = "", ""
	c.edit(t, func(f *spec.Cluster) { f.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.NginxBalancer} })
	c.probed(t)
	for _, lb := range c.of(lab.RoleLoadBalancer) {
		c.on(t, lb, unit, "kube-haproxy")
	}
	c.nodesReady(t, w, c.controlPlanes()[0], w)

	c.behindVIP(t, spec.HAProxyBalancer)
	c.probed(t)
	c.holder(t)
	for _, h := range []string{c.controlPlanes()[0], w} {
		c.on(t, h, unit, "kube-nginx")
	}
	c.nodesReady(t, w, c.controlPlanes()[0], w)
}

// vip returns the virtual IP of the lab's load balancers.
func (c *cluster) vip() string {
	a := c.Prefix().Addr().As4()
	a[3] = 100
	return netip.AddrFrom4(a).String()
}

// behindVIP adds the lab's load balancer hosts and a virtual IP to the cluster file. With HAProxy, all nodes use that address.
func (c *cluster) behindVIP(t *testing.T, kind string) {
	t.Helper()
	if c.shared, c.config = "", ""; kind == spec.HAProxyBalancer {
		c.shared = "api." + c.Name + ".lab:8443"
	}
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.LoadBalancer = spec.LoadBalancer{Kind: kind, VIP: &spec.VIP{Address: c.vip() + "/24"}}
		if len(f.LoadBalancers()) > 0 {
			return
		}
		for _, name := range c.of(lab.RoleLoadBalancer) {
			f.Spec.Hosts = append(f.Spec.Hosts, spec.Host{Name: name, Address: c.address(t, name), Roles: []string{spec.RoleLoadBalancer}})
		}
	})
}

// holders returns the hosts that hold the virtual IP.
func (c *cluster) holders(t *testing.T) (out []string) {
	t.Helper()
	for _, h := range slices.Concat(c.of(lab.RoleLoadBalancer), c.controlPlanes()) {
		if said, err := c.try(t.Context(), h, `ip -o -4 address show to "$1"`, c.vip()); err == nil && said != "" {
			out = append(out, h)
		}
	}
	return out
}

// heldElsewhere returns an error unless exactly one host other than from holds the virtual IP.
func (c *cluster) heldElsewhere(t *testing.T, from string) error {
	t.Helper()
	if all := c.holders(t); len(all) != 1 || all[0] == from {
		return fmt.Errorf("held by %q", all)
	}
	return nil
}

// holder waits until exactly one host holds the virtual IP, and returns it.
func (c *cluster) holder(t *testing.T) (one string) {
	t.Helper()
	eventually(t, "one host holds "+c.vip(), func() error {
		all := c.holders(t)
		if len(all) != 1 {
			return fmt.Errorf("held by %q", all)
		}
		one = all[0]
		return nil
	})
	return one
}

// moved waits until another host holds the virtual IP, and the API responds there.
func (c *cluster) moved(t *testing.T, from string) {
	t.Helper()
	w := c.workers()[0]
	eventually(t, c.vip()+" moves away from "+from, func() error {
		if err := c.heldElsewhere(t, from); err != nil {
			return err
		}
		said, err := c.try(t.Context(), w, `curl -sk -m 5 https://api."$1".lab:8443/readyz`, c.Name)
		if err == nil && said != "ok" {
			err = errors.New(strings.TrimSpace(said))
		}
		return err
	})
}
