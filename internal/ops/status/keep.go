package status

import (
	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// Kept is what the timer of one host has reported last.
type Kept struct {
	Host model.HostID `json:"host"`
	agent.Report
}

func (s *Status) keep(ob *observe.Observation) {
	s.Keep = []Kept{}
	if of := ob.Goal.File.Spec; of.Keep == nil && len(s.Serving) > 0 &&
		!of.Origins().Cloned(model.Kubelet) && !of.Origins().EtcdUnmanaged() {
		s.note("quorate only renews certificates and saves snapshots when you run it; to have the maintenance timer do both, add `keep: " +
			"{}` under spec in the file (docs/maintenance.md)")
	}
	for _, id := range ob.Goal.IDs() {
		report := ob.Facts[id].Agent.Report
		if report.At.IsZero() {
			continue
		}
		s.Keep = append(s.Keep, Kept{id, report})
		for _, p := range lists.Without(report.Problems, report.BackupFailures()) { // those are problems
			s.note("%s: last maintenance run: %s", id, p)
		}
	}
}

func (k Kept) row() []string {
	did := "-"
	if n := len(k.Did); n > 0 {
		did = observe.Minute(k.Did[n-1].At) + " " + k.Did[n-1].What
	}
	return []string{string(k.Host), observe.Minute(k.At), observe.Minute(k.Snapshot.At), did}
}
