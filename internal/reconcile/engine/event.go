package engine

import (
	"fmt"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/seconds"
)

// Kinds of events.
const (
	Observing = "looking"  // observing hosts
	StageRun  = "stage"    // a stage begins
	StepRun   = "step"     // a step begins
	StepDone  = "done"     // a step's effect was observed
	StepFail  = "failed"   // a step failed; it is retried, or the run ends
	Note      = "note"     // information, such as where a file was backed up
	Progress  = "progress" // the progress of a long step
	Probed    = "probed"   // the results of the probe; only in the journal
	Waiting   = "waiting"  // what a slow step is waiting for
	Finished  = "finished" // nothing is left to do
)

// Event is something that happened during a run. The progress view, the JSON output and the journal all consume events.
type Event struct {
	At    time.Time       `json:"at"`
	Run   string          `json:"run,omitempty"`
	Kind  string          `json:"kind"`
	Stage int             `json:"stage,omitempty"` // counted from 1
	Of    int             `json:"of,omitempty"`    // the current total of stages
	Step  *plan.About     `json:"step,omitempty"`
	Took  seconds.Seconds `json:"tookSeconds,omitempty"`
	Text  string          `json:"text,omitempty"`
	Kept  *remote.Kept    `json:"kept,omitempty"`      // for a Note about a replaced file
	Done  int64           `json:"doneBytes,omitempty"` // for Progress: how much of Total is done
	Total int64           `json:"totalBytes,omitempty"`
	Lanes []traffic.Lane  `json:"lanes,omitempty"` // for Probed
	Err   string          `json:"error,omitempty"`

	Evidence []string `json:"evidence,omitempty"` // for Waiting: pod events and log lines
}

// kept returns a note that a file was replaced, and where its backup is.
func kept(host model.HostID, path, at string) Event {
	k := remote.Kept{Host: host, Path: path, At: at}
	return Event{Kind: Note, Text: k.String(), Kept: &k}
}

// progressEvery is the minimum interval between Progress events for one step.
const progressEvery = time.Second

// progress returns a callback that records a step's progress and emits rate-limited events. A transfer that restarts counts as advancing
// only once it passes its previous position.
func (e *Engine) progress(r *running) func(done, total int64) {
	var most, told int64
	return func(done, total int64) {
		due := false
		r.wait.update(func() {
			now := time.Now()
			if done > most {
				most, r.wait.advanced = done, now
			}
			if due = done != told && now.Sub(r.wait.sent) >= progressEvery; due {
				told, r.wait.sent = done, now
			}
		})
		if due {
			e.tell(Event{Kind: Progress, Step: &r.about, Done: done, Total: total})
		}
	}
}

func (e *Engine) tell(ev Event) {
	ev.At, ev.Run = time.Now().UTC(), e.run
	if e.Events != nil {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.Events(ev)
	}
}

// Say emits a note.
func (e *Engine) Say(format string, args ...any) {
	e.tell(Event{Kind: Note, Text: fmt.Sprintf(format, args...)})
}

// Tell emits an event for work outside Apply.
func (e *Engine) Tell(ev Event) { e.tell(ev) }
