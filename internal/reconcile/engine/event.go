package engine

import (
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/util/seconds"
)

// Kinds of events.
const (
	Observing = "looking"  // observing hosts
	StageRun  = "stage"    // a stage begins
	StepRun   = "step"     // a step begins
	StepDone  = "done"     // a step's effect was seen
	StepFail  = "failed"   // a step failed; it is tried again, or the run ends
	Note      = "note"     // something to know, such as where an old file is kept
	Progress  = "progress" // how far a long step is
	Probed    = "probed"   // what clients have noticed; in the journal only
	Waiting   = "waiting"  // what a slow step is waiting for
	Finished  = "finished" // nothing is left to do
)

// Event is something that happened. It feeds the progress view, the JSON lines
// and the journal alike.
type Event struct {
	At    time.Time       `json:"at"`
	Run   string          `json:"run,omitempty"`
	Kind  string          `json:"kind"`
	Stage int             `json:"stage,omitempty"` // counted from 1
	Of    int             `json:"of,omitempty"`    // stages that the plan has now
	Step  *plan.About     `json:"step,omitempty"`
	Took  seconds.Seconds `json:"tookSeconds,omitempty"`
	Text  string          `json:"text,omitempty"`
	Kept  *step.Kept      `json:"kept,omitempty"`      // of a note about something that was replaced
	Done  int64           `json:"doneBytes,omitempty"` // of Progress: so much of Total is done
	Total int64           `json:"totalBytes,omitempty"`
	Lanes []traffic.Lane  `json:"lanes,omitempty"` // of Probed
	Err   string          `json:"error,omitempty"`

	Evidence []string `json:"evidence,omitempty"` // of Waiting: pod events and log lines
}

// kept is a note that something was replaced, and where the old one is.
func kept(host model.HostID, path, at string) Event {
	k := step.Kept{Host: host, Path: path, At: at}
	return Event{Kind: Note, Text: k.String(), Kept: &k}
}

// progressEvery is the time between two events about one step.
const progressEvery = time.Second

// progress records how far a step is, and reports changes, but not too often. A transfer that starts over has advanced only
// once it is further than before.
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
