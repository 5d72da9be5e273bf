package status

import (
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// Kept is the latest report from one host's maintenance timer.
type Kept struct {
	Host model.HostID `json:"host"`
	agent.Report
	History agent.Recording `json:"history,omitzero"`
}

func (s *Status) keep(ob *observe.Observation) {
	s.Keep = []Kept{}
	if of := ob.Goal.File.Spec; of.Keep == nil && len(s.Serving) > 0 && !of.Origins().EtcdUnmanaged() {
		s.note("quorate only renews certificates and saves snapshots when you run it; for a maintenance timer on the hosts, add " +
			"`keep: {}` under spec in the file (docs/maintenance.md)")
	}
	var missing []string
	for _, id := range ob.Goal.IDs() {
		report := ob.Facts[id].Agent.Report
		if report.At.IsZero() {
			continue
		}
		s.Keep = append(s.Keep, Kept{id, report, ob.Facts[id].Agent.Recording})
		missing = append(missing, report.Backup.Missing...)
		if report.Backup.OnRootFS {
			s.note("%s: %s", id, report.Backup.RootFSWarning())
		}
		for _, p := range lists.Without(report.Problems, report.BackupFailures()) { // those are reported as problems
			s.note("%s: last maintenance run: %s", id, p)
		}
	}
	for _, what := range lists.Set(missing) {
		s.note("backups do not include %s; back that up separately", what)
	}
}

// backupRows returns a row for each host that uploads complete backups or records history.
func backupRows(all []Kept) (rows [][]string) {
	second := func(t time.Time) string {
		if t.IsZero() {
			return "-"
		}
		return t.UTC().Format("2006-01-02 15:04:05Z")
	}
	for _, k := range all {
		if k.Backup.Location != "" || !k.History.At.IsZero() {
			rows = append(rows, []string{string(k.Host), observe.Minute(k.Backup.Snapshot), observe.Minute(k.Backup.Keys),
				second(k.History.Recorded), second(k.History.Uploaded)})
		}
	}
	return rows
}

func (k Kept) row() []string {
	did := "-"
	if n := len(k.Did); n > 0 {
		did = observe.Minute(k.Did[n-1].At) + " " + k.Did[n-1].What
	}
	return []string{string(k.Host), observe.Minute(k.At), observe.Minute(k.Snapshot.At), did}
}
