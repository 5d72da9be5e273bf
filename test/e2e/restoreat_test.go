//go:build lab

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/engine"
)

// testRestoreAt goes back to a moment that no snapshot holds. The restore is killed after it has replaced the data, and resumes.
func testRestoreAt(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{History: &spec.History{}} })
	c.apply(t).want(t, 0)
	c.kubectl(t, "cp1", "create", "configmap", "before", "--from-literal=a=b")
	c.kubectl(t, "cp1", "create", "secret", "generic", "before", "--from-literal=a=b")
	time.Sleep(time.Second) // the precision of --at
	moment := time.Now()
	c.kubectl(t, "cp1", "delete", "configmap/before", "secret/before")
	c.kubectl(t, "cp1", "create", "configmap", "later", "--from-literal=a=b")
	c.awaitRecoverable(t, time.Now())
	t.Log(c.on(t, "cp1", `grep -E "VmHWM|Rss" /proc/$(systemctl show -P MainPID quorate-history)/status`))
	run(t, c.dir, "etcd", "restore", "--yes", "--at", "1h ago", "-f", c.File).want(t, 3).says(t, "the history starts after that")

	at := moment.Format(time.RFC3339Nano)
	swapped := func(ev engine.Event) bool {
		return ev.Kind == engine.StepDone && ev.Step != nil && ev.Step.Kind == "swap-data"
	}
	first := c.beginTo(t, "etcd", "restore", "--at", at)
	if !first.until(swapped) {
		t.Fatalf("no data was restored: exit %d\n%s", first.end(), first.err.String())
	}
	first.kill()
	first.end()
	second := c.beginTo(t, "etcd", "restore", "--at", at)
	if code := second.end(); code != 0 || slices.ContainsFunc(second.seen, swapped) {
		t.Fatalf("the second run did not resume the first: exit %d\n%s%s", code, timeline(second.seen), second.err.String())
	}
	t.Log(second.err.String())
	c.holds(t, "cp1", "before")
	c.kubectl(t, "cp1", "get", "secret", "before")
	if out, err := c.tryKubectl(t, "cp1", "get", "configmap", "later"); err == nil {
		t.Errorf("what was written after that moment is still there: %s", out)
	}
	c.awaitRecoverable(t, time.Now())
	t.Log(run(t, c.dir, "etcd", "history", "-f", c.File).want(t, 0).says(t, history.NewTimeline).out)
	c.nothingToDo(t)
}

// awaitRecoverable waits until the hosts can restore a moment after the given one.
func (c *cluster) awaitRecoverable(t *testing.T, after time.Time) {
	t.Helper()
	eventually(t, "the history reaches "+history.FormatTime(after), func() error {
		var got struct{ Spans []history.Span }
		out := run(t, c.dir, "etcd", "history", "-o", "json", "-f", c.File).out
		if err := json.Unmarshal([]byte(out), &got); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		if !slices.ContainsFunc(got.Spans, func(s history.Span) bool {
			return s.State == history.Recoverable && s.To.After(after) && s.To.After(s.From)
		}) {
			return fmt.Errorf("it has\n%s", history.SpansText(got.Spans))
		}
		return nil
	})
}
