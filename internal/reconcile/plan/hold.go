package plan

import (
	"cmp"

	"quorate.dev/quorate/internal/model"
)

// Held is a step that must wait although its own precondition may hold, because of the other steps that the rules propose. It never runs.
type Held struct {
	Step
	Reason error
}

// Hold holds a step back. With a nil reason, it returns the step itself.
func Hold(s Step, reason error) Step {
	if reason == nil {
		return s
	}
	return Held{s, reason}
}

// Need implements Step. The step's own precondition comes first, because it may name a root cause.
func (h Held) Need(c model.Cluster) error { return cmp.Or(h.Step.Need(c), h.Reason) }
