//go:build lab

package e2e

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/testenv"
)

// running is a quorate command in progress, whose events are read as they arrive.
type running struct {
	cmd    *exec.Cmd
	events <-chan engine.Event // closed when the command exits
	err    bytes.Buffer        // its stderr; read it only after end
	cancel context.CancelFunc
	seen   []engine.Event // the events read so far
	plan   struct {
		Stages []struct{ Steps []plan.About }
	} // read it only after end
	report traffic.Report // of --probe; likewise
}

func (c *cluster) begin(t *testing.T, args ...string) *running {
	t.Helper()
	return c.beginTo(t, append([]string{"apply"}, args...)...)
}

// beginTo starts any command that emits events.
func (c *cluster) beginTo(t *testing.T, args ...string) *running {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	r := &running{cmd: exec.CommandContext(ctx, program, append(args, "--yes", "-o", "json", "-f", filepath.Base(c.File))...), cancel: cancel}
	r.cmd.Dir, r.cmd.Stderr = c.dir, &r.err
	out, err := r.cmd.StdoutPipe()
	if err == nil {
		err = r.cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	events := make(chan engine.Event, 10000)
	r.events = events
	go func() {
		defer close(events)
		lines := bufio.NewScanner(out)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			_ = json.Unmarshal(lines.Bytes(), &struct{ Report *traffic.Report }{&r.report}) // a run without one has no writes
			var ev engine.Event
			if json.Unmarshal(lines.Bytes(), &ev) == nil && (ev.Kind != "plan" || json.Unmarshal(lines.Bytes(), &r.plan) == nil) {
				events <- ev
			}
		}
	}()
	t.Cleanup(cancel)
	return r
}

// kill kills the command, as a power cut on the operator's machine would.
func (r *running) kill() { _ = r.cmd.Process.Kill() }

// end waits for the command and returns its exit code, or -1 if it was killed.
func (r *running) end() int {
	r.until(func(engine.Event) bool { return false })
	_ = r.cmd.Wait()
	r.cancel()
	keepEvidence("quorate.log", "== %s: exit %d\n%s%s\n", r.cmd, r.cmd.ProcessState.ExitCode(), timeline(r.seen), &r.err)
	return r.cmd.ProcessState.ExitCode()
}

// until reads events up to the first that matches. It returns false if the command exits before that.
func (r *running) until(meant func(engine.Event) bool) bool {
	for ev := range r.events {
		r.seen = append(r.seen, ev)
		if meant(ev) {
			return true
		}
	}
	return false
}

// timeline formats events, one per line.
func timeline(events []engine.Event) string {
	var b strings.Builder
	for _, ev := range events {
		fmt.Fprintf(&b, "  %s %-8s", ev.At.Format("15:04:05.000"), ev.Kind)
		if ev.Step != nil {
			fmt.Fprint(&b, " ", ev.Step.Key())
		}
		fmt.Fprintln(&b, "", ev.Text, ev.Err)
	}
	return b.String()
}

// testKilled creates a cluster while repeatedly killing quorate. Each kill comes after a random number of events and a random delay,
// which spreads the kills over the whole run.
func testKilled(t *testing.T, _ *cluster) {
	const kills = 60
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for round, done := 1, 0; done < kills; round++ {
		t.Run(fmt.Sprint("round ", round), func(t *testing.T) {
			c := newCluster(t, "killed", 3, 1)
			done += c.createKilling(t, random, kills-done, 10)
			c.createdCleanly(t)
		})
		if t.Failed() {
			return
		}
	}
}

// createKilling runs apply until it succeeds, killing it up to most times. Each kill comes within about spread events of the start.
func (c *cluster) createKilling(t *testing.T, random *rand.Rand, most, spread int) (killed int) {
	for killed < most {
		r := c.begin(t)
		events, moment := 3+random.IntN(spread), time.Duration(random.IntN(1000))*time.Millisecond
		seen, at := 0, "the very start"
		if !r.until(func(ev engine.Event) bool {
			if seen++; ev.Step != nil {
				at = ev.Kind + " " + ev.Step.Key()
			}
			return seen == events
		}) {
			if code := r.end(); code != 0 {
				t.Fatalf("apply after %d kills: exit %d\n%s", killed, code, r.err.String())
			}
			return killed
		}
		time.Sleep(moment)
		r.kill()
		if code := r.end(); code >= 0 {
			if code != 0 {
				t.Fatalf("apply after %d kills: exit %d\n%s", killed, code, r.err.String())
			}
			return killed
		}
		killed++
		t.Logf("kill %d: %d events and %s after the start, after %s", killed, events, moment, at)
	}
	c.apply(t).want(t, 0)
	return killed
}

// createdCleanly checks that a new cluster is healthy, and has no command or partial file left from a killed run. Files in
// /run/quorate/stage do not count, because they are only validated there.
func (c *cluster) createdCleanly(t *testing.T) {
	c.nothingToDo(t)
	c.healthy(t)
	c.oneCA(t)
	for _, h := range c.of("") {
		out := c.on(t, h, `ls -d /run/systemd/transient/quorate-* /etc/kubernetes/pki.new /opt/quorate/*/*.new 2>/dev/null; true`)
		if out != "" {
			t.Errorf("%s: left of killed runs: %s", h, strings.ReplaceAll(out, "\n", " "))
		}
	}
}

// testInterrupted creates a cluster with failures at two critical moments.
func testInterrupted(t *testing.T, c *cluster) {
	if !t.Run("mint once", func(t *testing.T) { mintOnce(t, c) }) {
		return
	}
	t.Run("cut", func(t *testing.T) { cut(t, c) })
}

// testGrowStopped stops the only etcd member while two hosts are about to join. They are not voters that have lost their data, so no
// recovery is needed.
func testGrowStopped(t *testing.T, c *cluster) {
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.begin(t).killedAfter(t, "tell", "tell")
	c.on(t, "cp1", `systemctl stop kubelet; systemctl stop etcd || pkill -9 -x etcd`)
	if r := run(t, c.dir, "status", "-f", c.File).want(t, 1); strings.Contains(r.out+r.err, "recover") {
		t.Errorf("status suggests a recovery:\n%s%s", r.out, r.err)
	}
	r := c.apply(t).want(t, 0).tookEffect(t)
	t.Log(r.out, r.err)
	c.oneEtcd(t, "cp1", "cp2", "cp3")
	c.nothingToDo(t)
}

const holdsCA = `sha256sum </etc/kubernetes/pki/ca.crt 2>/dev/null; true`

// mintOnce kills quorate while only one host has the keys, and powers that host off. No second set of keys may be generated while it is
// down.
func mintOnce(t *testing.T, c *cluster) {
	first, others := c.controlPlanes()[0], c.controlPlanes()[1:]
	for _, h := range others { // block the copy, however late the kill comes
		c.on(t, h, `mkdir -p /etc/kubernetes/pki && mount -t tmpfs -o ro none /etc/kubernetes/pki`)
	}
	r := c.begin(t)
	r.killedAfter(t, "mint")
	ca := c.on(t, first, holdsCA)
	if ca == "" {
		t.Fatalf("the keys were made, and %s does not have them", first)
	}
	c.power(t, first, false)
	for _, h := range others {
		c.on(t, h, `umount --lazy /etc/kubernetes/pki`)
	}
	c.apply(t).want(t, 3).says(t, first, "keys")
	for _, h := range others {
		if sum := c.on(t, h, holdsCA); sum != "" {
			t.Fatalf("%s got a CA while %s, who holds one, was away", h, first)
		}
	}
	c.power(t, first, true)
	c.plan(t).want(t, 2)
	if sum := c.on(t, first, holdsCA); sum != ca {
		t.Fatalf("%s holds another CA than before", first)
	}
}

// cut disconnects a control plane node after it has received its keys. The others must form a working cluster, which it joins once it is
// reconnected.
func cut(t *testing.T, c *cluster) {
	lost := c.controlPlanes()[2]
	rest := without(c.controlPlanes(), lost)
	before := c.on(t, c.controlPlanes()[0], holdsCA)
	r := c.begin(t)
	if !r.until(func(ev engine.Event) bool {
		return ev.Kind == engine.StepDone && ev.Step.Kind == "keys" && string(ev.Step.Host) == lost
	}) {
		t.Fatalf("apply copied no keys to %s: exit %d\n%s", lost, r.end(), r.err.String())
	}
	if err := c.Cut(t.Context(), lost); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	r.until(func(ev engine.Event) bool {
		switch {
		case ev.Kind == engine.StepFail:
			t.Logf("%.1f s after the cut: failed %s: %s", time.Since(began).Seconds(), ev.Step.Key(), ev.Err)
		case ev.Kind == engine.StepDone && string(ev.Step.Host) != lost:
			t.Logf("%.1f s after the cut: done %s", time.Since(began).Seconds(), ev.Step.Key())
		}
		return false
	})
	code := r.end()
	t.Logf("%.1f s after the cut: exit %d", time.Since(began).Seconds(), code)
	if text := r.err.String(); code != 1 || !strings.Contains(text, lost) {
		t.Fatalf("apply with %s cut off: exit %d\n%s", lost, code, text)
	}
	// A step in progress on that host may have failed the run; the next run proceeds without it.
	c.apply(t).want(t, 1).says(t, "waiting for unreachable hosts", lost+" is unreachable")
	c.nodesReady(t, rest[0], rest...)
	c.doorsSteady(t, rest...)
	if _, err := c.tryKubectl(t, rest[1], "create", "configmap", "while-cut"); err != nil {
		t.Errorf("two of three take no writes: %v", err)
	}
	c.heal(t, lost)
	eventually(t, lost+" answers again", func() error {
		if r := c.plan(t); r.code != 2 || strings.Contains(r.out, "is unreachable") {
			return fmt.Errorf("%s\n%s", r, r.out)
		}
		return nil
	})
	c.converge(t)
	c.oneEtcd(t, c.controlPlanes()...)
	c.nodesReady(t, lost, c.of("")...)
	c.oneCA(t)
	if after := c.on(t, lost, holdsCA); before == "" || after != before {
		t.Errorf("the CA changed: %s, was %s", after, before)
	}
}
