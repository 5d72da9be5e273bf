//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/ops/drill/rehearse"
	"quorate.dev/quorate/internal/reconcile/engine"
)

func (c *cluster) drill(t *testing.T, args ...string) result {
	t.Helper()
	return run(t, c.dir, append([]string{"drill", "-f", c.File}, args...)...)
}

// drilled runs drills. Whatever their verdicts, no write may be lost and no fault may remain.
func (c *cluster) drilled(t *testing.T, args ...string) (report drill.Report) {
	t.Helper()
	r := c.drill(t, append([]string{"run", "--yes", "-o", "json"}, args...)...)
	for line := range strings.Lines(r.out) {
		if strings.Contains(line, `"kind":"drills"`) && json.Unmarshal([]byte(line), &report) == nil {
			t.Log(report.Text(nil))
		}
	}
	if r.want(t, model.Ordinal(!report.Passed())); len(report.Drills) == 0 {
		t.Fatalf("no report: %s", r.out)
	}
	for _, d := range report.Drills {
		if w := d.Writes; w == nil || w.Acknowledged == 0 || w.Lost > 0 || w.History != "linearizable" || len(d.Notes) > 0 {
			t.Errorf("%s: %v %v", d.Name, w, d.Notes)
		}
	}
	if err := c.noFaults(t); err != nil {
		t.Error(err)
	}
	return report
}

// noFaults returns an error if a drill's fault is still in place. It checks the hosts directly, not through quorate.
func (c *cluster) noFaults(t *testing.T) error {
	for _, h := range c.of("") {
		left, err := c.try(t.Context(), h, `ls -d /run/quorate/drill/*/; nft list tables | grep drill; ps -eo stat,comm | grep ^T
systemctl list-units -q --all --state=inactive,failed 'kube*.service' etcd.service containerd.service quorate-lb.service | grep -v not-found
for p in $(pidof etcd); do grep 'Max file size  *0' /proc/$p/limits; done; true`)
		if err != nil || left != "" {
			return fmt.Errorf("%s has a fault: %s %v", h, left, err)
		}
	}
	return nil
}

// isNote reports whether an event is a note. A drill emits one when its probes have started, and then one for each injected fault.
func isNote(ev engine.Event) bool {
	return ev.Kind == engine.Note && !strings.HasPrefix(ev.Text, "warning: ")
}

// broken starts a drill, and returns once its faults are injected.
func (c *cluster) broken(t *testing.T, name string) *running {
	t.Helper()
	r := c.beginTo(t, "drill", "run", name, "--for", "5m")
	for range 2 + strings.Count(name, "+") {
		if !r.until(isNote) {
			t.Fatalf("%s made no fault: exit %d: %s", name, r.end(), r.err.String())
		}
	}
	return r
}

// testDrill cuts off etcd's leader. No write is lost and the history is linearizable, however long the failover takes.
func testDrill(t *testing.T, c *cluster) {
	c.drilled(t, "cut@leader", "--for", "5s")
	c.settles(t)
}

// testDrillElection starts a drill while the controller manager's lease still names a process that has exited. The drill must wait for
// the new leader.
func testDrillElection(t *testing.T, c *cluster) {
	holder := func() string {
		return c.kubectl(t, "w1", "get", "lease", "-n", "kube-system", "kube-controller-manager", "-o", "jsonpath={.spec.holderIdentity}")
	}
	previous := holder()
	on, _, _ := strings.Cut(previous, "_")
	c.on(t, on, `systemctl restart kube-controller-manager`)
	c.settles(t)
	began := c.drilled(t, "cut@"+on, "--for", "3s").Drills[0].At
	text := c.kubectl(t, "w1", "get", "lease", "-n", "kube-system", "kube-controller-manager", "-o", "jsonpath={.spec.acquireTime}")
	if elected, err := time.Parse(time.RFC3339Nano, text); err != nil || holder() == previous || elected.After(began) {
		t.Errorf("the drill began at %s, but %s succeeded %s at %s: %v", began, holder(), previous, text, err)
	}
	c.settles(t)
}

// testDrillCommands covers refusals, a drill over its budget, an interrupted one, a killed one, and a restore drill.
func testDrillCommands(t *testing.T, c *cluster) {
	c.drill(t, "list").want(t, 0).says(t, "etcd elects a leader", "shares its host machine's clock", "spec.drills.power")
	c.drill(t, "run", "--yes", "cut@cp1+hang-etcd@cp2").want(t, 3).says(t, "etcd has no quorum", "--accept-outage")
	c.drill(t, "run", "--yes", "melt").want(t, 2)
	c.edit(t, func(f *spec.Cluster) { f.Spec.Drills.Budgets = map[string]string{"apiWriteGap": "300ms"} }) // no election is that quick
	if c.drilled(t, "hang-etcd", "--for", "3s").Passed() {
		t.Error("the loss of etcd's leader was not felt")
	}
	c.drill(t, "report", "--html", "drills.html", "--junit", "drills.xml").want(t, 1).says(t, "over the budget of 300ms")
	run(t, c.dir, "status", "-f", c.File).says(t, "hang-etcd")

	r := c.broken(t, "hang-kubelet")
	c.drill(t, "run", "--yes", "kill-etcd").want(t, 3).says(t, "verified healthy")
	_ = r.cmd.Process.Signal(syscall.SIGINT)
	if code, left := r.end(), c.noFaults(t); code != 1 || left != nil {
		t.Errorf("interrupted: exit %d: %v", code, left)
	}

	r = c.broken(t, "cut@w2+hang-scheduler")
	r.kill()
	if r.end(); c.noFaults(t) == nil {
		t.Error("no fault was there to undo")
	}
	rehearsal(t, c)
	eventually(t, "the host has undone its fault", func() error { return c.noFaults(t) })
	c.settles(t)
	c.drill(t, "undo").want(t, 0).says(t, "probe objects")
	c.drill(t, "undo").want(t, 0).says(t, "found nothing left by a drill")
}

func rehearsal(t *testing.T, c *cluster) {
	c.kubectl(t, "cp1", "create", "secret", "generic", "before", "--from-literal=a=b")
	run(t, c.dir, "etcd", "snapshot", "save", "-f", c.File, "--with-keys", "--host", "cp1").want(t, 0)
	c.kubectl(t, "cp1", "delete", "secret", "before")
	c.kubectl(t, "cp1", "create", "configmap", "since")
	var r rehearse.Result
	err := json.Unmarshal([]byte(c.drill(t, "restore", "-o", "json").want(t, 0).out), &r)
	if t.Log(r.Text()); err != nil || !slices.Contains(r.Lost, "configmaps default/since") ||
		!slices.Contains(r.Returned, "secrets default/before") {
		t.Error("not what has happened since", err)
	}
}
