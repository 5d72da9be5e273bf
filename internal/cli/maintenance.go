package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/seconds"
)

// openFor opens a session for a command that targets one host, or any host if host is "". It fails if the host is not in the file.
func (t *target) openFor(cmd *cobra.Command, host string) (*session, error) {
	s, err := t.open(cmd, noArtifacts)
	if err != nil || host == "" {
		return s, err
	}
	if _, err := resetHosts(s.file, []string{host}); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// guarded opens a session, observes the cluster, and calls do with an etcdadmin.Guard.
func (t *target) guarded(cmd *cobra.Command, do func(*session, *etcdadmin.Guard) error) error {
	s, err := t.open(cmd, noArtifacts)
	if err != nil {
		return err
	}
	defer s.close()
	g, err := s.guard(cmd.Context())
	if err != nil {
		return err
	}
	defer g.Close()
	return do(s, g)
}

// withGuard is like withTarget, and also calls run through guarded.
func withGuard(cmd *cobra.Command, run func(*session, *etcdadmin.Guard, form) error) *cobra.Command {
	return withTarget(cmd, func(t *target, f form, _ []string) error {
		return t.guarded(cmd, func(s *session, g *etcdadmin.Guard) error { return run(s, g, f) })
	})
}

// guard observes the cluster and returns an etcdadmin.Guard for it.
func (s *session) guard(ctx context.Context) (*etcdadmin.Guard, error) {
	ob, err := s.engine.Observe(ctx)
	if err != nil {
		return nil, err
	}
	return &etcdadmin.Guard{Hosts: s.hosts, Seen: ob, API: s.engine.API, Say: func(string, ...any) {}}, nil
}

// maintain runs a maintenance task with progress output and a journal, like apply. If lock is set, it takes the cluster lock before it
// observes the cluster. The result of do becomes the last JSON document, of the given kind.
func (s *session) maintain(cmd *cobra.Command, f form, doing, kind string, lock bool,
	do func(context.Context, *etcdadmin.Guard) (any, error)) error {
	w := s.watch(cmd, f, doing)
	defer w.close()
	ctx, release := cmd.Context(), func() {}
	if lock {
		var err error
		if ctx, release, err = s.engine.Lock(cmd.Context(), doing); err != nil {
			return w.end(cmd.Context(), err)
		}
	}
	defer release()
	g, err := s.guard(ctx)
	if err != nil {
		return w.end(ctx, err)
	}
	defer g.Close()
	g.Say = func(format string, args ...any) { w.note(engine.Note, fmt.Sprintf(format, args...), nil) }
	g.Step = w.step
	report, err := do(host.WithProgress(ctx, w.transferred), g)
	if err = w.end(ctx, err); err != nil {
		return err
	}
	w.close()
	if f.json() && report != nil {
		return emit(cmd, kind, report)
	}
	return nil
}

// transferred reports the progress of the current step, at most once a second.
func (w *watcher) transferred(done, total int64) {
	now := time.Now()
	if about := w.current.Load(); about != nil && w.second.Swap(now.Unix()) != now.Unix() {
		w.on(engine.Event{At: now.UTC(), Run: w.run, Kind: engine.Progress, Step: about, Done: done, Total: total})
	}
}

// step calls do and reports it as a step on one host.
func (w *watcher) step(id model.HostID, kind, title string, do func() error) error {
	about := plan.About{Kind: kind, Host: id, Title: title}
	begun := time.Now()
	tell := func(kind string, err error) {
		ev := engine.Event{At: time.Now().UTC(), Run: w.run, Kind: kind, Step: &about, Text: title}
		if kind != engine.StepRun {
			ev.Took = seconds.Seconds(time.Since(begun))
		}
		if err != nil {
			ev.Err = err.Error()
		}
		w.on(ev)
	}
	tell(engine.StepRun, nil)
	w.current.Store(&about)
	defer w.current.Store(nil)
	err := do()
	if err == nil {
		tell(engine.StepDone, nil)
		return nil
	}
	tell(engine.StepFail, err)
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.fails, about.Key()) // the error ends the run and is reported there
	if errors.As(err, new(etcdadmin.Refused)) {
		w.tally.close(about) // it changed nothing
		return err
	}
	return failedStepError{err}
}

// failedStepError is the error of a maintenance step, which ends the run. Unlike an engine step's error, it already names its host and
// action.
type failedStepError struct{ error }

func (f failedStepError) Unwrap() error { return f.error }
