//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

// openFirewalls runs the commands that doctor hosts prints, and fails unless it prints some for each of the hosts.
func (c *cluster) openFirewalls(t *testing.T, hosts ...string) {
	t.Helper()
	r := run(t, c.dir, "doctor", "hosts", "-f", c.File, "-o", "json").want(t, 1).says(t, "no response from")
	var report struct{ Findings []struct{ Host, Fix string } }
	if err := json.Unmarshal([]byte(r.out), &report); err != nil {
		t.Fatal(err)
	}
	var opened []string
	for _, f := range report.Findings {
		if _, commands, ok := strings.Cut(f.Fix, "as root: "); ok {
			c.on(t, f.Host, "set -e; "+commands)
			opened = append(opened, f.Host)
		}
	}
	if !same(opened, hosts) {
		t.Fatalf("there are commands for %v, not for %v:\n%s", opened, hosts, r.out)
	}
}

// everywhere runs a web server on every node. Its pods are Guaranteed, so the kubelet requests a negative OOM score for them.
const everywhere = `apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      tolerations: [{operator: Exists}]
      containers: [{name: web, image: ` + testImage + `, imagePullPolicy: Never, resources: {limits: {cpu: 500m, memory: 64Mi}}}]
`

// podsConnect waits until the pods of everywhere pass tryPods.
func (c *cluster) podsConnect(t *testing.T) {
	t.Helper()
	c.sendTestImage(t)
	eventually(t, "pods reach each other and a Service", func() error { return c.tryPods(t) })
}

// tryPods checks that each node's pod has an address from the node's pod CIDR, and reaches all pods, and a Service by its name.
func (c *cluster) tryPods(t *testing.T) error {
	var names, urls []string
	for _, node := range c.of("") {
		cidr := c.kubectl(t, "cp1", "get", "node", node, "-o", "jsonpath={.spec.podCIDR}")
		name, ip, _ := strings.Cut(c.kubectl(t, "cp1", "get", "pods", "-l", "app=web", "--field-selector=spec.nodeName="+node, "-o",
			"jsonpath={..metadata.name} {..podIP}"), " ")
		if address, _ := netip.ParseAddr(ip); !netip.MustParsePrefix(cidr).Contains(address) {
			return fmt.Errorf("the pod on %s has the address %q, which is not in %s", node, ip, cidr)
		}
		names, urls = append(names, name), append(urls, "http://"+ip+":8080/"+strings.Repeat("x", 3000)) // full-size packets
	}
	for _, from := range names {
		for _, url := range append(urls, webURL) {
			if _, err := c.tryKubectl(t, "cp1", "exec", from, "--", "/quorate-test", "get", url); err != nil {
				return fmt.Errorf("from %s: %s", from, strings.ReplaceAll(err.Error(), "xxx", ""))
			}
		}
	}
	return nil
}
