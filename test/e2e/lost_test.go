//go:build lab

package e2e

import (
	"strings"
	"testing"
)

// testHostLost powers off the control plane node with the etcd leader. The others keep serving, quorate reports the missing host, and the
// cluster recovers by itself when the host returns.
func testHostLost(t *testing.T, c *cluster) {
	pods(t, c)
	lost := c.leader(t)
	rest := without(c.of(""), lost)
	others := without(c.controlPlanes(), lost)
	c.power(t, lost, false)
	c.doorsSteady(t, rest...)
	c.awaitKubectl(t, "the API takes writes", c.workers()[0], "create", "configmap", "while-"+lost+"-is-away")

	c.plan(t).want(t, 2).says(t, lost, "is unreachable")
	r := c.apply(t).want(t, 1).says(t, "waiting for unreachable hosts", lost+" is unreachable")
	for _, h := range rest {
		if strings.Contains(r.err, h+" is unreachable") {
			t.Errorf("%s is said not to answer:\n%s", h, r.err)
		}
	}
	run(t, c.dir, "status", "-f", c.File).says(t, lost)

	// Names must resolve even if a DNS pod was on that host.
	eventually(t, "pods reach each other by name", func() error { return c.reach(t, c.workers()[0]) })
	c.awaitKubectlOutput(t, "the API says that the node is gone", "Unknown", others[0], "get", "node", lost, "-o",
		`jsonpath={.status.conditions[?(@.type=="Ready")].status}`)
	c.power(t, lost, true)
	c.oneEtcd(t, c.controlPlanes()...)
	c.nodesReady(t, others[0], c.of("")...)
	c.settles(t)
	c.doorsSteady(t, lost)
	if got := c.kubectl(t, lost, "get", "configmap", "while-"+lost+"-is-away", "-o", "name"); got == "" {
		t.Error("what was written meanwhile is lost")
	}
}

// leader returns the host of the etcd leader.
func (c *cluster) leader(t *testing.T) string {
	t.Helper()
	for _, h := range c.controlPlanes() {
		out := c.on(t, h, etcdctl, "endpoint", "status", "-w", "fields")
		fields := map[string]string{}
		for line := range strings.Lines(out) {
			if k, v, ok := strings.Cut(line, " : "); ok {
				fields[strings.Trim(k, `"`)] = strings.TrimSpace(v)
			}
		}
		if fields["MemberID"] != "" && fields["MemberID"] == fields["Leader"] {
			return h
		}
	}
	t.Fatal("no etcd member leads")
	return ""
}
