package status

import (
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// lateRound is the age at which a host's last round is worth a word.
const lateRound = 20 * time.Minute

// Kept is what the timer of one host has reported last.
type Kept struct {
	Host model.HostID `json:"host"`
	agent.Report
}

func (s *Status) keep(ob *observe.Observation, now time.Time) {
	s.Keep = []Kept{}
	if of := ob.Goal.File.Spec; of.Keep == nil && len(s.Serving) > 0 &&
		!of.Origins().Cloned(model.Kubelet) && !of.Origins().EtcdUnmanaged() {
		s.note("quorate only renews certificates and saves snapshots when you run it; to have the maintenance timer do both, add `keep: " +
			"{}` under spec in the file (docs/maintenance.md)")
	}
	for _, id := range ob.Goal.IDs() {
		f := ob.Facts[id]
		k := f.Agent
		if k.Timer.Digest != "" && !k.Timer.Valid {
			s.note("%s: the maintenance timer is disabled, or its binary is missing; run quorate apply", id)
		}
		if k.Report.At.IsZero() {
			continue
		}
		s.Keep = append(s.Keep, Kept{id, k.Report})
		if now.Add(f.Offset).Sub(k.Report.At) > lateRound {
			s.note("%s: the maintenance timer has not reported a run since %s; check on that host: journalctl -u quorate-keep",
				id, minute(k.Report.At))
		}
		for _, p := range k.Report.Problems {
			s.note("%s: last maintenance run: %s", id, p)
		}
	}
}

func (k Kept) row() []string {
	did := "-"
	if n := len(k.Did); n > 0 {
		did = minute(k.Did[n-1].At) + " " + k.Did[n-1].What
	}
	return []string{string(k.Host), minute(k.At), minute(k.Snapshot.At), did}
}

func minute(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format("2006-01-02 15:04Z")
}
