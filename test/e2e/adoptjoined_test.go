//go:build lab

package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// testAdoptJoined joins a worker manually after the adoption, under a custom name. quorate must report it and leave it alone, until the
// suggested line is added to the file. After a change of endpoint, every kube-proxy must use the new one. Finally, removing the worker
// from the file drains it.
func testAdoptJoined(t *testing.T, c *cluster) {
	t.Setenv("LATER", "w2")
	endpoint := c.adopted(t, "", "cp1", "w1", "w2")
	t.Log("a worker joins by hand")
	join := run(t, c.dir, "token", "create", "-f", "cluster.yaml").want(t, 0).out
	c.join(t, "w2", strings.TrimSpace(join)+" --node-name hand")
	c.networked(t, "cp1", "w1", "w2")
	offered := "- {name: hand, address: " + c.address(t, "w2") + ", roles: [worker]}"
	c.plan(t).want(t, 0).says(t, "nothing to do", "hand joined the cluster outside quorate", offered)
	c.edit(t, func(f *spec.Cluster) { f.Spec.CertSANs = append(f.Spec.CertSANs, "api.prod.example.com") })
	c.apply(t).want(t, 0).says(t, "hand joined the cluster outside quorate")
	run(t, c.dir, "status", "-f", "cluster.yaml").want(t, 0).says(t, offered)
	c.byHand(t, "wait", "--for=condition=Ready", "node/hand", "--timeout=1s")

	t.Log("it comes into the file")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Hosts = append(f.Spec.Hosts, spec.Host{Name: "hand", Address: c.address(t, "w2"), Roles: []string{spec.RoleWorker}})
		f.Spec.Adopted.Hosts = append(f.Spec.Adopted.Hosts, "hand")
	})
	c.converge(t)

	t.Log("an endpoint, and then another port")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint, f.Spec.LoadBalancer = endpoint, spec.LoadBalancer{Kind: spec.BuiltinBalancer}
	})
	c.apply(t, "--accept-outage").want(t, 0)
	c.nothingToDo(t)
	c.edit(t, func(f *spec.Cluster) {
		name, _, _ := strings.Cut(endpoint, ":")
		f.Spec.ControlPlaneEndpoint, f.Spec.FormerEndpoints = name+":9443", []string{endpoint}
	})
	c.probed(t)
	for _, h := range []string{"cp1", "w1", "w2"} {
		if uses := c.on(t, h, `ss -Htnp state established | grep kube-proxy | awk '{ print $4 }' | sort -u`); strings.Contains(uses, ":8443") ||
			!strings.Contains(uses, ":9443") {
			t.Errorf("the kube-proxy of %s is connected to %q", h, uses)
		}
	}
	run(t, c.dir, "status", "-f", "cluster.yaml").want(t, 0).says(t, "no clients are connected to the former endpoint")
	c.leaves(t, "hand")
	c.apply(t).want(t, 0).says(t, "drain")
	c.nothingToDo(t)
}
