package status

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/check/health"
	"quorate.dev/quorate/internal/check/support"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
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

	for i, h := range s.Hosts {
		if slices.Contains(r.OrphanedRules, h.Name) {
			s.mark(i, "kube-proxy not running", "kube-proxy is not running, so its rules are no longer updated")
		}
	}

	s.addProblems(problemUnknown, r.Unknown...)
	s.Notes = append(s.Notes, r.Notes...)
	s.Healthy = len(s.Problems) == 0
}

// AddSandboxErrors marks the hosts on which the sandbox of a pending pod has failed. That changes no exit code, because the pod's own
// settings can cause it. err is from reading the events.
func (s *Status) AddSandboxErrors(events []corev1.Event, err error) {
	if err != nil {
		s.Notes = append(s.Notes, "could not check why pods are pending: "+err.Error())
	}

	for i, h := range s.Hosts {
		e, found := lists.Find(events, func(e corev1.Event) bool { return e.Source.Host == string(h.Name) })
		if found {
			s.mark(i, "pod sandbox failed", fmt.Sprintf("the pod %s/%s is pending, and has had this error: %s",
				e.InvolvedObject.Namespace, e.InvolvedObject.Name, support.Scrub(e.Message)))
		}
	}
}

// mark adds a condition to a host's row, and explains it in a note.
func (s *Status) mark(i int, condition, note string) {
	s.Hosts[i].conditions = append(s.Hosts[i].conditions, condition)
	s.Notes = append(s.Notes, plain.Line(fmt.Sprintf("%s: %s; run quorate doctor", s.Hosts[i].Name, note)))
}
