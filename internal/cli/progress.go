package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// watcher follows a run. It shows the events (a live view on a terminal, plain lines elsewhere, or JSON lines on request), writes the
// journal, and keeps the tally for the final message.
type watcher struct {
	errOut     io.Writer
	json       bool
	verbose    bool // print a line for each replaced file
	cmd        *cobra.Command
	doing, run string
	journal    *journal
	current    atomic.Pointer[plan.About] // the step of a maintenance command
	second     atomic.Int64               // when its progress was last reported, in Unix time

	mu        sync.Mutex
	view      view
	screen    screen
	tally     tally
	fails     map[string]engine.Event // the steps that failed and have not succeeded since
	printed   map[string]time.Time    // when each step's progress was last printed
	succeeded bool                    // the run ended without an error
	closed    bool
	stop      func() // stops the redrawing; nil if there is none
}

// tally is what a run has done so far.
type tally struct {
	steps int
	open  []string // steps that started but are not known to be done
	kept  []remote.Kept
}

// close removes a step from the open ones.
func (t *tally) close(a plan.About) {
	t.open = slices.DeleteFunc(slices.Clone(t.open), func(s string) bool { return s == name(a) })
}

func name(a plan.About) string { return fmt.Sprintf("%s: %s", a.Host, a.Title) }

// watch returns a watcher that shows the session's events until it is closed.
func (s *session) watch(cmd *cobra.Command, f form, doing string) *watcher {
	w := &watcher{errOut: cmd.ErrOrStderr(), json: f.json(), verbose: isSet(cmd, "verbose"), cmd: cmd,
		doing: doing, run: s.engine.RunID(),
		journal: openJournal(s.file, s.engine.ClusterID, s.origin), view: view{begun: time.Now()},
		screen: screenOf(cmd.ErrOrStderr()), fails: map[string]engine.Event{}}
	if w.screen.live = w.screen.live && !w.json; w.screen.live {
		w.stop = redraw(&w.mu, func() { w.draw() })
	}
	s.engine.Events, s.watcher = w.on, w
	w.note(runBegin, strings.TrimSpace(doing+" "+s.file.Metadata.Name), nil)
	return w
}

func (w *watcher) on(ev engine.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if ev.Kind != engine.Progress {
		w.journal.add(ev)
	}
	switch ev.Kind {
	case engine.StepRun:
		w.tally.close(*ev.Step) // this may be a retry
		w.tally.open = append(w.tally.open, name(*ev.Step))
	case engine.StepDone:
		w.tally.steps++
		w.tally.close(*ev.Step)
		delete(w.fails, ev.Step.Key())
	case engine.StepFail:
		w.fails[ev.Step.Key()] = ev
	case engine.Note:
		if ev.Kept != nil {
			w.tally.kept = append(w.tally.kept, *ev.Kept)
		}
	}
	switch {
	case w.json:
		_ = emit(w.cmd, "", ev) // a closed pipe must not stop the work
	case !w.screen.live && ev.Kind == engine.Progress && !w.due(ev), ev.Kept != nil && !w.verbose:
	case w.screen.live:
		w.draw(w.view.on(ev)...)
	default:
		if l := lineOf(ev); l != "" && ev.Kind != runBegin && ev.Kind != runEnd {
			fmt.Fprintf(w.errOut, "%6.1fs %s\n", time.Since(w.view.begun).Seconds(), l)
		}
	}
}

// progressEvery is how often a step's progress is printed when there is no live view.
const progressEvery = 10 * time.Second

// due reports whether it is time to print a step's progress again.
func (w *watcher) due(ev engine.Event) bool {
	key := ev.Step.Key()
	if w.printed == nil {
		w.printed = map[string]time.Time{}
	}
	if _, printed := w.printed[key]; !printed {
		w.printed[key] = ev.At // a short step prints only its completion
		return false
	}
	if ev.At.Sub(w.printed[key]) < progressEvery {
		return false
	}
	w.printed[key] = ev.At
	return true
}

// draw writes the permanent lines in stay, and the running steps below them.
func (w *watcher) draw(stay ...string) {
	w.screen.draw(func(width, height int) []string { return w.view.frame(time.Now(), width, height) }, stay...)
}

// end records how the run ended. It replaces the error after a lost lock or an interruption, and attaches the tally of steps and backups
// to any error.
func (w *watcher) end(ctx context.Context, err error) error {
	lost, isLost := errors.AsType[engine.LockLostError](context.Cause(ctx))
	switch {
	case err == nil:
		w.note(runEnd, w.doing, nil)
		w.succeeded = true
		return nil
	case isLost:
		err = lost
	case ctx.Err() != nil:
		err = errStopped
	}
	w.note(runEnd, w.doing, err)
	w.mu.Lock()
	defer w.mu.Unlock()
	failed, _ := errors.AsType[engine.FailedError](err)
	if errors.As(err, new(engine.UnfinishedError)) {
		return ended{err, w.tally} // the error lists all failed steps
	}
	for key, ev := range w.fails {
		if key != failed.Step.Key() && !w.json && !errors.Is(err, errStopped) {
			fmt.Fprintf(w.errOut, "%s: %s: %s\n", ev.Step.Host, ev.Step.Title, ev.Err)
		}
	}
	return ended{err, w.tally}
}

// note adds an event that does not come from the engine.
func (w *watcher) note(kind, text string, err error) {
	ev := engine.Event{At: time.Now().UTC(), Run: w.run, Kind: kind, Text: text}
	if err != nil {
		ev.Err = err.Error()
	}
	w.on(ev)
}

// close stops the live view and closes the journal. An incomplete journal only causes a warning.
func (w *watcher) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return
	}
	w.closed = true
	if w.stop != nil {
		w.stop()
		w.draw(w.view.rest()...)
	}
	if w.succeeded && !w.json && !w.verbose {
		for _, l := range keptLines(w.tally.kept) {
			fmt.Fprintln(w.errOut, l)
		}
	}
	if err := w.journal.close(); err != nil {
		fmt.Fprintln(w.errOut, "warning:", err)
	}
}
