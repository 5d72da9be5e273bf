//go:build lab

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// workload is a web server on one worker and two clients on another: one to exec into, and one that sends a single request.
const workload = `
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeName: @SERVER@
      terminationGracePeriodSeconds: 0
      containers: [{name: web, image: @IMAGE@, imagePullPolicy: Never}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: client}
spec:
  selector: {matchLabels: {app: client}}
  template:
    metadata: {labels: {app: client}}
    spec:
      nodeName: @CLIENT@
      terminationGracePeriodSeconds: 0
      containers: [{name: client, image: @IMAGE@, imagePullPolicy: Never, args: [sleep]}]
---
apiVersion: v1
kind: Pod
metadata: {name: once}
spec:
  nodeName: @CLIENT@
  restartPolicy: OnFailure
  containers: [{name: once, image: @IMAGE@, imagePullPolicy: Never, args: [get, "http://web"]}]
`

const webURL = "http://web.default.svc.cluster.local"

// pods checks that a pod reaches a pod on another worker by Service name. It also checks exec and logs, for which the API servers connect
// to the kubelets.
func pods(t *testing.T, c *cluster) {
	server, client := c.workers()[0], c.workers()[1]
	for _, h := range c.workers() {
		c.on(t, h, `/opt/quorate/bin/ctr -n k8s.io images import --local "$1" >/dev/null`, images)
	}
	c.create(t, client, strings.NewReplacer("@SERVER@", server, "@CLIENT@", client, "@IMAGE@", testImage).Replace(workload))
	eventually(t, "a pod reaches another by the Service's name", func() error { return c.reach(t, client) })
	eventually(t, "the logs of a pod can be read", func() error {
		out, err := c.tryKubectl(t, client, "logs", "once")
		if err == nil && !strings.HasPrefix(out, "hello from web-") {
			err = fmt.Errorf("the log is %q", out)
		}
		return err
	})
	// Check exec through each API server.
	for _, cp := range c.controlPlanes() {
		out, err := c.feed(t.Context(), cp, c.config, `umask 077; mkdir -p /run/e2e; cat >/run/e2e/own; exec timeout 60 /opt/quorate/bin/kubectl --kubeconfig=/run/e2e/own --cache-dir=/run/e2e/cache --server=https://127.0.0.1:6443 exec deploy/web -- /quorate-test get http://localhost:8080`)
		if err != nil || !strings.HasPrefix(out, "hello from web-") {
			t.Errorf("exec through the API server of %s: %v: %s", cp, err, out)
		}
	}
}

// reach sends a request from the client pod to the web server on the other worker.
func (c *cluster) reach(t *testing.T, through string) error {
	out, err := c.tryKubectl(t, through, "exec", "deploy/client", "--", "/quorate-test", "get", webURL)
	if err == nil && !strings.HasPrefix(out, "hello from web-") {
		err = fmt.Errorf("the answer is %q", out)
	}
	return err
}

// overIPv6 checks that the pods of workload reach each other through an IPv6 Service in a dual-stack cluster.
func (c *cluster) overIPv6(t *testing.T) {
	c.create(t, "cp1", `{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "six"},
"spec": {"ipFamilies": ["IPv6"], "selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": 8080}]}}`)
	eventually(t, "a pod reaches another by IPv6", func() error {
		out, err := c.tryKubectl(t, "cp1", "exec", "deploy/client", "--", "/quorate-test", "get", "http://six")
		if err == nil && !strings.Contains(out, " to [fd00:10:244:") {
			err = fmt.Errorf("the answer is %q", out)
		}
		return err
	})
}
