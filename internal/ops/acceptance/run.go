package acceptance

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/fetch"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/version"
)

// Session holds the test's current cluster file, and the connections to its hosts.
type Session struct {
	File   *spec.Cluster
	Engine *engine.Engine
	Hosts  map[model.HostID]host.Host
}

// Test is one run of the acceptance test.
type Test struct {
	Path   string        // the cluster file that it writes, in a directory of its own; it lists every host that may have been changed
	MaxGap time.Duration // how long a client or a pod may be without the API
	// Command runs a quorate command on that file, and returns the results of its --probe, if any.
	Command func(args ...string) (traffic.Report, error)
	With    func(func(Session) error) error // opens a session with that file
	Fetcher func(*spec.Cluster) fetch.Fetcher
	Say     func(format string, args ...any)

	first, grown, upgraded spec.Cluster
	markers                map[string]bool // the names of ConfigMaps, and whether each must exist
	report                 Report
}

// stage is a part of the test. do returns what it measured.
type stage struct {
	name string
	do   func(context.Context) (string, error)
}

// Run runs the stages until one fails. It then leaves the hosts as they are, so that the cause can be found.
func (t *Test) Run(ctx context.Context) (_ Report, err error) {
	start := "create"
	if t.first.Spec.Adopted != nil {
		start = "adopt"
	}
	r := &t.report
	r.Quorate, r.At, r.MaxGap, r.Left = version.Current().String(), time.Now().UTC(), seconds.Seconds(t.MaxGap), "no host was changed"
	for _, s := range []stage{
		{"preflight", func(context.Context) (string, error) { return "", t.run("plan") }},
		{"fetch", t.fetch},
		{start, t.start},
		{"grow", func(ctx context.Context) (string, error) { return t.change(ctx, &t.grown) }},
		{"fail over", t.failOver},
		{"back up", t.backUp},
		{"restore", t.restore},
		{"upgrade", func(ctx context.Context) (string, error) { return t.change(ctx, &t.upgraded) }},
		{"reset", t.reset},
	} {
		result := Stage{Name: s.name, Result: "not run"}
		if begun := time.Now(); err == nil {
			t.Say("\n== %s", s.name)
			result.Result = "passed"
			if result.Measured, err = s.do(ctx); err != nil {
				result.Result, err = "failed", fmt.Errorf("%s: %w", s.name, err)
			}
			if err != nil && ctx.Err() != nil {
				result.Result = "interrupted"
			}
			result.Took = seconds.Seconds(time.Since(begun).Round(time.Second))
		}
		r.Stages = append(r.Stages, result)
	}
	r.Passed = err == nil
	return *r, err
}

const unfinished = "the cluster stays on the hosts as it is, with its keys and data; a host that was cut off reconnects by itself"

// LeftCluster reports whether the hosts still have to be reset.
func (t *Test) LeftCluster() bool { return t.report.Left == unfinished }

// Cleanup returns the command that resets them.
func (t *Test) Cleanup() string { return "quorate reset -f " + host.Quote(t.Path) }

// subject returns the host that fails, and on which etcd is restored.
func (t *Test) subject() string { return t.grown.ControlPlanes()[2].Name }

func (t *Test) snapshot() string { return filepath.Join(filepath.Dir(t.Path), "snapshot.db") }

func (t *Test) write(file *spec.Cluster) error {
	text, err := spec.Marshal(file)
	if err != nil {
		return err
	}
	return localfile.Replace(t.Path, text, 0o600)
}

func (t *Test) run(args ...string) error {
	_, err := t.Command(args...)
	return err
}

func (t *Test) start(ctx context.Context) (string, error) {
	if err := t.write(&t.first); err != nil {
		return "", err
	}
	t.report.Left, t.markers = unfinished, map[string]bool{}
	t.Say("If the test fails or is killed, %s.\nTo remove the cluster then, run `%s`.", unfinished, t.Cleanup())
	if err := t.run("apply", "--yes"); err != nil {
		return "", err
	}
	if err := t.mark(ctx, "before-snapshot", true); err != nil {
		return "", err
	}
	return "", t.verify(ctx)
}

// change applies a file while a client uses the API. What that client experiences decides, not the outage that a plan predicts.
func (t *Test) change(ctx context.Context, file *spec.Cluster) (string, error) {
	if err := t.write(file); err != nil {
		return "", err
	}
	probe, err := t.Command("apply", "--yes", "--probe", "--accept-outage")
	if err != nil {
		return "", err
	}
	measured, err := judgeProbe(probe, t.MaxGap)
	if err != nil {
		return measured, err
	}
	return measured, t.verify(ctx)
}

func (t *Test) backUp(context.Context) (string, error) {
	return "", t.run("etcd", "snapshot", "save", "--to", t.snapshot(), "--with-keys")
}

func (t *Test) restore(ctx context.Context) (string, error) {
	if err := t.mark(ctx, "after-snapshot", false); err != nil {
		return "", err
	}
	if err := t.run("etcd", "restore", "--yes", "--host", t.subject(), t.snapshot()); err != nil {
		return "", err
	}
	return "", t.verify(ctx)
}

func (t *Test) reset(ctx context.Context) (string, error) {
	if err := t.run("reset", "--yes"); err != nil {
		return "", err
	}
	return "", t.With(func(s Session) error {
		for id, h := range s.Hosts {
			r, err := survey(ctx, h)
			if err != nil {
				return err
			}
			running := strings.Fields(r.Text("processes"))
			if s.File.IsFound(string(id)) { // its container runtime may have other users
				running = lists.Without(running, []string{"containerd-shim", "conmon"})
			}
			if len(running) > 0 {
				return fmt.Errorf("%s still runs %s", id, strings.Join(running, ", "))
			}
		}
		t.report.Left = "installed packages, what reset has listed, and the cluster's keys and data in " + layout.Quorate().Kept + " and " +
			layout.Quorate().Snapshots
		return nil
	})
}
