package status

import (
	"slices"

	"quorate.dev/quorate/internal/check/health"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// AddHealth adds the state of the controllers and workloads.
func (s *Status) AddHealth(r health.Report) {
	for _, f := range r.Problems {
		s.addProblems(problemDown, f.Located())

		component, isIdle := f.Details.(model.Component)
		unreadyOn, _ := f.Details.(health.UnreadyOn)
		for i, h := range s.Hosts {
			if isIdle && string(h.Name) == f.Host {
				s.Hosts[i].conditions = append(h.conditions, component.String()+" idle")
			}
			if slices.Contains(unreadyOn, string(h.Name)) {
				s.Hosts[i].conditions = lists.Add(h.conditions, "system pod not ready")
			}
		}
	}

	s.addProblems(problemUnknown, r.Unknown...)
	s.Notes = append(s.Notes, r.Notes...)
	s.Healthy = len(s.Problems) == 0
}
