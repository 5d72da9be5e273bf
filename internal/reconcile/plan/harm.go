package plan

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
)

type harmKind uint8

const (
	quorumLost harmKind = iota
	apiLost
	hostsStranded
	clientCutOff
	singlePoint
	blindRestart
)

// harm is one reason why a stage is not safe.
type harm struct {
	kind    harmKind
	lasting bool // it remains after the stage
	hosts   []model.HostID
	subject string // the name of a fixed client or a component
	seconds int    // the typical duration, or 0 if unknown
}

// same reports whether two harms are equal, apart from their estimated durations.
func (h harm) same(other harm) bool {
	sameVictims := h.subject == other.subject && slices.Equal(h.hosts, other.hosts)
	return h.kind == other.kind && h.lasting == other.lasting && sameVictims
}

func (h harm) String() (text string) {
	when := "while this runs"
	if h.lasting {
		when = "from then on"
	}

	switch h.kind {
	case quorumLost:
		text = fmt.Sprintf("OUTAGE: %s, etcd has no quorum: nothing can be written", when)
	case apiLost:
		text = fmt.Sprintf("OUTAGE: %s, no API server responds", when)
	case hostsStranded:
		text = fmt.Sprintf("OUTAGE: %s, %s cannot reach an API server", when, model.Join(h.hosts, ", "))
	case clientCutOff:
		text = fmt.Sprintf("OUTAGE: %s, %s will be cut off", when, h.subject)
	case singlePoint:
		text = fmt.Sprintf("EXPOSED: %s, losing %s stops the control plane", when, model.Join(h.hosts, " or "))
	case blindRestart:
		text = fmt.Sprintf("EXPOSED: nothing is serving, and %s on %s is running: restarting it may interrupt a component that "+
			"is about to recover", h.subject, h.hosts[0])
	}

	if h.seconds > 0 {
		text += fmt.Sprintf(" (for about %d s)", h.seconds)
	}
	return text
}

func describeHarms(harms []harm) (reasons []string) {
	for _, h := range harms {
		reasons = append(reasons, h.String())
	}
	return reasons
}

// AddsOutage reports whether the planner foresees an outage in this stage that it did not foresee in the approved one.
func (s Stage) AddsOutage(approved Stage) bool {
	if s.Risk != Outage {
		return false
	}

	isNew := func(h harm) bool { return !slices.ContainsFunc(approved.harms, h.same) }
	return approved.Risk != Outage || slices.ContainsFunc(s.harms, isNew)
}
