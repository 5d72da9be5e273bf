//go:build lab

package e2e

import (
	"context"
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

// rollReboots has quorate reboot some hosts, and checks that it did.
func (c *cluster) rollReboots(t *testing.T, hosts []string, flags ...string) *running {
	t.Helper()
	boots := lists.Map(hosts, func(h string) string { return c.on(t, h, readBootID) })
	r := c.beginTo(t, slices.Concat([]string{"roll", "--reboot", "always"}, hosts, flags)...)
	if code := r.end(); code != 0 {
		t.Fatalf("roll: exit %d\n%s%s", code, timeline(r.seen), said(r))
	}
	for i, h := range hosts {
		if c.on(t, h, readBootID) == boots[i] {
			t.Errorf("%s was not rebooted", h)
		}
	}
	return r
}

// testAdoptRoll reboots every host of an adopted kubeadm cluster under reads and writes.
func testAdoptRoll(t *testing.T, c *cluster) {
	if !t.Run("control-plane", c.rollRebootsControlPlane) {
		c.roll(t, "--abandon")
	}
	t.Run("worker", func(t *testing.T) {
		report := c.rollReboots(t, c.workers(), "--probe", "--accept-outage").report
		noLostWrite(t, report)
		c.uninterrupted(t, report)
	})
	c.cordonedAre(t, "")
	c.nothingToDo(t)
}

// persistRoutes has networkd restore the routes to other nodes' pods. The unit from network.sh may run before the host has its address.
const persistRoutes = `ip -4 route | awk '$1 != "default" && $2 == "via" { printf "[Route]\nDestination=%s\nGateway=%s\n", $1, $3 }' \
	>>/etc/systemd/network/10-lab.network`

func (c *cluster) rollRebootsControlPlane(t *testing.T) {
	leader, found := lists.Find(c.controlPlanes(), func(h string) bool {
		_, err := c.try(t.Context(), h, `curl -sf http://127.0.0.1:2381/metrics | grep -x 'etcd_server_is_leader 1'`)
		return err == nil
	})
	if !found {
		t.Error("etcd has no leader")
	}
	c.planned(t, func() {
		seen := steps(c.rollReboots(t, c.controlPlanes()).seen)
		seen.oneHostAtATime(t, "reboot", "uncordon")
		for _, h := range without(c.controlPlanes(), leader) {
			seen.inOrder(t, "uncordon "+h, "reboot "+leader)
		}
	})
}

func withVIP(t *testing.T, c *cluster) { c.behindVIP(t, spec.BuiltinBalancer) }

// testRollControlPlane reboots the control plane nodes in the middle of a CA rotation, while clients use a worker's load balancer and the
// virtual IP. quorate is killed in each phase of the first node's turn.
func testRollControlPlane(t *testing.T, c *cluster) {
	run(t, c.dir, "rotate", "ca", "--yes", "-f", c.File).want(t, 0)
	args := []string{"--role", "control-plane", "--reboot", "always", "--command", countRun + "sleep 3"}
	boots := func(h string) string { return c.on(t, h, `journalctl --list-boots -q | wc -l`) }
	outside, begun := c.usersOf(t, c.vip()+":8443", "api."+c.Name+".lab", "w1"), time.Now()
	c.planned(t, func() {
		for _, phase := range []string{"drain", "script", "reboot", "verify"} {
			t.Setenv("XDG_STATE_HOME", t.TempDir())
			r, first := c.beginTo(t, slices.Concat([]string{"roll"}, args)...), ""
			if !r.until(func(ev engine.Event) bool { return ev.Kind == engine.StepRun && ev.Step.Kind == phase }) {
				t.Fatalf("no step %s started: exit %d\n%s%s", phase, r.end(), timeline(r.seen), said(r))
			}
			switch first = string(r.seen[len(r.seen)-1].Step.Host); phase {
			case "script":
				c.awaitScript(t, "the script has started", first, "test -s /root/runs")
			case "reboot":
				c.awaitScript(t, "the control plane is stopping", first, "! systemctl is-active -q kube-scheduler")
			}
			r.kill()
			r.end()
			run(t, c.dir, "status", "-f", c.File).says(t, "a roll is unfinished")
		}
		c.roll(t, args...).want(t, 0)
	})
	for _, client := range outside.stop(begun) {
		c.failedOver(t, "roll", client)
	}
	for _, h := range c.controlPlanes() {
		if runs, boots := c.on(t, h, "cat /root/runs"), boots(h); runs != "x" || boots != "2" {
			t.Errorf("%s ran the script %d times and booted %s times, want 1 and 2", h, len(runs), boots)
		}
	}
	c.cordonedAre(t, "")
	c.holder(t)
	c.nothingToDo(t)
}

// budgetedService keeps one of its two pods available. They go on serving until kube-proxy has seen them terminate.
const budgetedService = `
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: shop}
spec: {minAvailable: 1, selector: {matchLabels: {app: shop}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - name: web
        image: ` + testImage + `
        imagePullPolicy: Never
        readinessProbe: {httpGet: {port: 8080, path: /}, periodSeconds: 1, timeoutSeconds: 5}
        lifecycle: {preStop: {sleep: {seconds: 3}}}
`

// rebootFigures are the results of rebooting every host in one way.
type rebootFigures struct {
	total, drains                            time.Duration
	api, apiFailed, workload, workloadFailed int
}

// testRollFigures reboots every host with quorate, and then with a serial loop. The loop's time outside its drains stands for the boots.
func testRollFigures(t *testing.T, c *cluster) {
	for _, h := range c.workers() {
		c.on(t, h, `/opt/quorate/bin/ctr -n k8s.io images import --local "$1" >/dev/null`, images)
	}
	c.create(t, "cp1", budgetedService)
	roll := c.measureReboots(t, "quorate roll", func(_ string, hosts []string) time.Duration {
		took := map[string]time.Duration{}
		for _, ev := range c.rollReboots(t, hosts).seen {
			if ev.Kind == engine.StepDone {
				took[ev.Step.Kind] += ev.Took.Duration()
			}
		}
		t.Logf("the steps on %v took %v", hosts, took)
		return took["drain"]
	})
	if roll.apiFailed+roll.workloadFailed > 0 || roll.workload == 0 {
		t.Error("the API and the workload must respond throughout the roll")
	}
	loop := c.measureReboots(t, "serial loop", func(from string, hosts []string) (drains time.Duration) {
		for _, h := range hosts {
			drains += c.drainAndReboot(t, from, h)
		}
		return drains
	})
	own := roll.total - roll.drains - (loop.total - loop.drains)
	c.measured(t, "quorate's time per host beyond the drain and the boot", own/time.Duration(len(c.of(""))), 10*time.Second)
}

// drainAndReboot is one round of the loop that an operator would write.
func (c *cluster) drainAndReboot(t *testing.T, from, h string) (drain time.Duration) {
	boot, begun := c.on(t, h, readBootID), time.Now()
	c.awaitKubectl(t, h+" is drained", from, "drain", h, "--ignore-daemonsets", "--delete-emptydir-data")
	drain = time.Since(begun)
	c.on(t, h, `systemd-run -q --on-active=100ms --timer-property=AccuracySec=1ms systemctl reboot`)
	c.awaitScript(t, h+" has booted", h, `id=$(`+readBootID+`) && [ "$id" != "$1" ]`, boot)
	c.awaitKubectl(t, h+" reports its boot", from, "wait", "node/"+h, "--for=jsonpath={.status.nodeInfo.bootID}="+c.on(t, h, readBootID))
	c.awaitKubectl(t, h+" is Ready", from, "wait", "node/"+h, "--for=condition=Ready")
	c.awaitKubectl(t, h+" is uncordoned", from, "uncordon", h)
	return drain
}

// measureReboots calls reboot twice, because the clients need a host that stays up: w2, and then w1 while w2 reboots.
func (c *cluster) measureReboots(t *testing.T, name string, reboot func(from string, hosts []string) time.Duration) (f rebootFigures) {
	measure := func(from string, hosts ...string) {
		c.awaitKubectl(t, "the workload is available", from, "rollout", "status", "deployment/shop", "--timeout=50s")
		defer c.requestWorkload(t, from, &f)()
		clients, begun := c.startClientsOn(t, from), time.Now()
		f.drains += reboot(from, hosts)
		f.total += time.Since(begun)
		report, err := clients.Stop(t.Context())
		if noLostWrite(t, report); err != nil {
			t.Error(err)
		}
		f.api, f.apiFailed = f.api+report.Requests, f.apiFailed+report.Failures
	}
	measure("w2", without(c.of(""), "w2")...)
	measure("w1", "w2")
	t.Logf("%s: %.1f s, of which drains %.1f s; %d of %d API requests and %d of %d requests to the workload failed",
		name, f.total.Seconds(), f.drains.Seconds(), f.apiFailed, f.api, f.workloadFailed, f.workload)
	return f
}

// requestWorkload sends requests from a host to budgetedService, each on a new connection, and counts them until stop is called.
func (c *cluster) requestWorkload(t *testing.T, from string, f *rebootFigures) (stop func()) {
	url := c.kubectl(t, from, "get", "service", "shop", "-o", "jsonpath=http://{.spec.clusterIP}")
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: c.ssh(t, from).Dial, DisableKeepAlives: true}}
	get := func() error {
		resp, err := client.Get(url)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		_, err = io.Copy(io.Discard, resp.Body)
		return err
	}
	eventually(t, "the workload responds", get)
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	group.Go(func() {
		for ; wait.Sleep(ctx, 200*time.Millisecond); f.workload++ {
			if err := get(); err != nil {
				f.workloadFailed++
				t.Logf("%s: %v", time.Now().UTC().Format(time.TimeOnly), err)
			}
		}
	})
	return func() { cancel(); group.Wait() }
}
