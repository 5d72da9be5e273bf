package engine

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/limits"
)

// stalling is a step whose effect never appears.
type stalling struct {
	do       func(context.Context) error
	evidence remote.Evidence
}

func (stalling) About() plan.About {
	return plan.About{Kind: "addon-cni", Host: "cp1", Title: "apply cni"}
}
func (stalling) Need(model.Cluster) error { return nil }
func (stalling) Interim(*model.Cluster)   {}
func (stalling) Effect(c *model.Cluster) {
	c.Edit("cp1", func(h *model.Host) { h.Binaries = model.Is("never") })
}
func (s stalling) Do(ctx context.Context, _ remote.Env) error                      { return s.do(ctx) }
func (s stalling) Evidence(context.Context, remote.Env, time.Time) remote.Evidence { return s.evidence }

func TestNoSilentOrEndlessWait(t *testing.T) {
	applied := func(context.Context) error { return nil }
	lines := []string{"pod net/agent: ContainerCreating; event: FailedMount"}
	for name, c := range map[string]struct {
		step     stalling
		attempts int
		within   time.Duration
		says     string // while it waits, and in the error
	}{
		"stuck":      {stalling{applied, remote.Evidence{Lines: lines, Stuck: errors.New("cannot start")}}, 1, 20 * time.Second, "FailedMount"},
		"unchanging": {stalling{applied, remote.Evidence{Lines: lines, Settled: true}}, 1, 4 * time.Minute, "FailedMount"},
		"pulling":    {stalling{applied, remote.Evidence{Lines: []string{"event: Pulling"}}}, 3, 10 * time.Minute, "Pulling"},
		"too early": {stalling{do: func(context.Context) error { return remote.NotYet("pods remaining: a/b") }},
			3, 10 * time.Minute, "pods remaining: a/b"},
		"hanging": {stalling{do: func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }}, 3, 10 * time.Minute, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			begun, attempts, said := time.Now(), 0, ""
			last := begun
			e := &Engine{eyes: simulated(1, "cp1", "cp1"), rules: []plan.Rule{func(_, _ model.Cluster) []plan.Step { return []plan.Step{c.step} }}}
			e.Events = func(ev Event) {
				if gap := time.Since(last); gap > remindEvery || ev.Kind == Waiting && said == "" && ev.Took.Duration() > patience {
					t.Errorf("%s: silent for %s", name, gap)
				}
				last, attempts = time.Now(), attempts+model.Ordinal(ev.Kind == StepRun)
				if ev.Kind == Waiting {
					said = ev.Text + strings.Join(ev.Evidence, "")
				}
			}
			err := e.Apply(t.Context(), plan.Plan{})
			if err == nil || attempts != c.attempts || time.Since(begun) > c.within || said == "" || !strings.Contains(said, c.says) ||
				!strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: %d attempts in %s; said %q; %v", name, attempts, time.Since(begun), said, err)
			}
		})
	}
}

func TestUploadOutlastsTheStepLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		upload := stalling{do: func(ctx context.Context) error {
			for range 60 {
				time.Sleep(time.Minute)
				limits.Progressed(ctx)
			}
			return ctx.Err()
		}}
		if err := new(Engine).do(t.Context(), &running{step: upload, limit: limits.Step}); err != nil {
			t.Error(err)
		}
	})
}

// loading is a step whose evidence changes with the time since it started.
type loading struct {
	stalling
	at func(ctx context.Context, seconds int64) remote.Evidence
}

func (l loading) Evidence(ctx context.Context, _ remote.Env, since time.Time) remote.Evidence {
	return l.at(ctx, int64(time.Since(since).Seconds()))
}

func TestWaitFollowsProgress(t *testing.T) {
	const hour = 3600
	transfer := func(done func(seconds int64) int64) func(context.Context, int64) remote.Evidence {
		return func(ctx context.Context, s int64) remote.Evidence {
			host.ReportProgress(ctx, done(s), 2*hour)
			return remote.Evidence{}
		}
	}
	for name, c := range map[string]struct {
		at     func(context.Context, int64) remote.Evidence
		lasts  time.Duration // until the last progress
		events bool
	}{
		"transfer":    {transfer(func(s int64) int64 { return min(s, hour) }), time.Hour, true},
		"starts over": {transfer(func(s int64) int64 { return s % 60 }), 45 * time.Second, true},
		"loads": {func(_ context.Context, s int64) remote.Evidence { return remote.Evidence{Loaded: min(s, hour) << 23} }, time.Hour,
			false},
		"idle": {func(_ context.Context, s int64) remote.Evidence { return remote.Evidence{Loaded: 1<<30 + s} }, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := loading{stalling{do: func(context.Context) error { return nil }}, c.at}
			e := &Engine{eyes: simulated(1, "cp1", "cp1"), rules: []plan.Rule{func(_, _ model.Cluster) []plan.Step { return []plan.Step{s} }}}
			var failedAfter time.Duration
			events := false
			e.Events = func(ev Event) {
				if events = events || ev.Kind == Progress; ev.Kind == StepFail {
					failedAfter = ev.Took.Duration()
				}
			}
			err := e.Apply(t.Context(), plan.Plan{})
			if late := failedAfter - c.lasts - limits.Step; err == nil || late < 0 || late > 5*time.Second || events != c.events {
				t.Errorf("%s: failed after %s, progress events: %t; %v", name, failedAfter, events, err)
			}
		})
	}
}

type logging struct {
	stalling
	log string
}

func (l logging) Diagnose(context.Context, remote.Env) string { return l.log }

func TestFullDiskIsNotRetried(t *testing.T) {
	const full = `{"msg":"failed to create WAL","error":"no space left on device"}`
	for _, c := range []struct {
		err   error
		log   string
		final bool
	}{
		{errCrashLoop, full, true},
		{errCrashLoop, "connection refused", false},
		{errors.New("timed out"), full, false}, // the line may be from an earlier run
	} {
		r := &running{step: logging{log: c.log}, err: c.err}
		r.explain(t.Context())
		if ended := (failures{}).note(plan.About{}, r.err) != nil; ended != c.final {
			t.Errorf("%v: ends the run: %t", r.err, ended)
		}
	}
}

// The model's field names help to find the cause of a timeout, but mean nothing to someone who watches a slow step.
func TestFieldNamesAppearOnlyInTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := stalling{do: func(context.Context) error { return nil }}
		e := &Engine{eyes: simulated(1, "cp1", "cp1"), rules: []plan.Rule{func(_, _ model.Cluster) []plan.Step { return []plan.Step{slow} }}}
		var said []string
		e.Events = func(ev Event) {
			if ev.Kind == Waiting {
				said = append(said, ev.Text)
			}
		}
		err := e.Apply(t.Context(), plan.Plan{})
		if err == nil || !strings.Contains(err.Error(), "Binaries is") || !slices.Equal(slices.Compact(said), []string{noEffectYet}) {
			t.Errorf("said %q; %v", said, err)
		}
	})
}
