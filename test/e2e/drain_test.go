//go:build lab

package e2e

import (
	"slices"
	"strings"
	"testing"
)

// guarded is a Deployment that prefers one worker, with a disruption budget of one unavailable pod.
const guarded = `
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: guarded}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: guarded}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: guarded}
spec:
  replicas: 2
  selector: {matchLabels: {app: guarded}}
  template:
    metadata: {labels: {app: guarded}}
    spec:
      terminationGracePeriodSeconds: 1
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [@FROM@, @TO@]}]}]}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [@FROM@]}]}}]
      containers: [{name: web, image: @IMAGE@, imagePullPolicy: Never, readinessProbe: {httpGet: {port: 8080, path: /}, periodSeconds: 1}}]
`

// movable creates a Deployment with its pods on the worker from. The returned function checks that they have moved to the other worker,
// and that at least one was always available.
func (c *cluster) movable(t *testing.T, from, to string) (moved func()) {
	t.Helper()
	for _, h := range []string{from, to} {
		c.on(t, h, `PATH=/opt/quorate/bin:$PATH ctr -n k8s.io images import --local "$1" >/dev/null`, images)
	}
	c.create(t, to, strings.NewReplacer("@FROM@", from, "@TO@", to, "@IMAGE@", testImage).Replace(guarded))
	c.kubectl(t, to, "rollout", "status", "deployment/guarded", "--timeout=55s")
	on := func() string {
		return c.kubectl(t, to, "get", "pods", "-l", "app=guarded", "--field-selector=status.phase=Running", "-o",
			"jsonpath={.items[*].spec.nodeName}")
	}
	if got := on(); got != from+" "+from {
		t.Fatalf("the pods are on %q", got)
	}
	c.on(t, to, `systemd-run -q --collect -p KillSignal=KILL --unit=e2e-available sh -c 'while :; do /run/e2e/kubectl --kubeconfig=/run/e2e/kubeconfig --cache-dir=/run/e2e/cache --request-timeout=20s get deployment guarded --watch -o "jsonpath=n={.status.availableReplicas}{\"\\n\"}" 2>/dev/null; sleep 0.3; done >/run/e2e/available'`)
	return func() {
		t.Helper()
		out := c.on(t, to, `systemctl stop e2e-available; cat /run/e2e/available`)
		seen := strings.Fields(out)
		if !slices.Contains(seen, "n=1") {
			t.Errorf("the watch missed the evictions: %q", seen)
		}
		for i, n := range seen {
			if n != "n=1" && n != "n=2" {
				t.Errorf("of %d events, number %d says that %q pods were available", len(seen), i+1, n)
				break
			}
		}
		if got := on(); got != to+" "+to {
			t.Errorf("the pods are on %q", got)
		}
	}
}
