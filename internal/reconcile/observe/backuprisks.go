package observe

import (
	"strings"
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

const recorderLog = "`journalctl -u quorate-history`"

func failedBackups(id model.HostID, report agent.Report) []Risk {
	return lists.Map(report.BackupFailures(), func(problem string) Risk {
		return maintenanceRisk("backup", id, "fix the cause, then retry on that host: `systemctl start quorate-keep`",
			"the maintenance timer %s", problem)
	})
}

// uploadRisks reports failed uploads from control plane nodes without etcd, and a location whose newest snapshot or keys are too old.
func (o *Observation) uploadRisks(now time.Time) (risks []Risk) {
	backup := o.Goal.File.Spec.Backup()
	if backup == nil {
		return nil
	}
	var snapshot, keys time.Time
	allReported := true
	for _, id := range lists.Where(o.Goal.IDs(), func(id model.HostID) bool { return o.Goal.Want.Hosts[id].BackupTo != "" }) {
		f := o.Facts[id]
		sent := f.Agent.Report.Backup
		if !o.Goal.Host(id).Node.Etcd {
			risks = append(risks, failedBackups(id, f.Agent.Report)...)
		}
		// Skip the age check if another host may have newer uploads, the location is not applied yet, or a failure is already reported.
		allReported = allReported && f.Err == nil && sent.Location == backup.Location() && len(f.Agent.Report.BackupFailures()) == 0
		snapshot, keys = later(snapshot, sent.Snapshot, f.Offset), later(keys, sent.Keys, f.Offset)
	}
	hours := o.Goal.File.Spec.Keep.Snapshots.EveryHours
	check := func(what string, newest time.Time) {
		const fix = "check " + timerLog + " on the control plane nodes and etcd hosts"
		if newest.IsZero() {
			risks = append(risks, maintenanceRisk("backup", "", fix, "no host reports an upload of %s to %s", what, backup.Location()))
		} else if now.Sub(newest) > time.Duration(hours)*time.Hour+lateRun {
			risks = append(risks, maintenanceRisk("backup", "", fix, "the last upload of %s to %s is from %s, but one is due every %d h",
				what, backup.Location(), Minute(newest), hours))
		}
	}
	if allReported {
		check("a snapshot", snapshot)
		check("the cluster's keys", keys)
	}
	return append(risks, o.separateStorage(backup.Location())...)
}

// separateStorage reports hosts on which the backup directory is not the same storage. It allows each host's own disk if every host has
// both the keys and the snapshots; status warns of that.
func (o *Observation) separateStorage(location string) []Risk {
	var on lists.Groups[string, model.HostID]
	allLocal := true
	for _, id := range o.Goal.IDs() {
		if sent := o.Facts[id].Agent.Report.Backup; sent.Location == location && sent.Storage != "" {
			node := o.Goal.Host(id).Node
			allLocal = allLocal && sent.OnRootFS && node.ControlPlane && node.Etcd
			on.Add(sent.Storage, id)
		}
	}
	var groups []string
	for _, hosts := range on.All() {
		groups = append(groups, model.Join(hosts, ", "))
	}
	if len(groups) < 2 || allLocal {
		return nil
	}
	return []Risk{maintenanceRisk("backup", "", "mount the same storage there on all of them",
		"the backup directory %s is not the same storage on all hosts: %s", location, strings.Join(groups, "; "))}
}

// later returns the later of a time and one that was read from a host's clock.
func later(t, onHost time.Time, offset time.Duration) time.Time {
	if onHost.IsZero() || onHost.Add(-offset).Before(t) {
		return t
	}
	return onHost.Add(-offset)
}

// historyRisks reports history recorders that have stopped, or are behind with recording or uploading.
func (o *Observation) historyRisks(now time.Time) (risks []Risk) {
	if o.Goal.File.Spec.History() == nil {
		return nil
	}
	for _, id := range o.LoggedIn() {
		f := o.Facts[id]
		unit, r := f.Agent.Recorder, f.Agent.Recording
		risk := func(fix, format string, args ...any) {
			risks = append(risks, maintenanceRisk("history", id, fix, format, args...))
		}
		because := func(problem string) string {
			if problem == "" {
				return ""
			}
			return ": " + problem
		}
		switch hostNow := now.Add(f.Offset); {
		case unit.Digest == "": // it is not installed yet
		case !unit.Valid:
			risks = append(risks, stoppedRisk("history", id, "the history recorder is stopped or disabled"))
		case r.At.IsZero() || hostNow.Sub(r.At) > agent.LateHistory:
			risk("check "+recorderLog, "the history recorder does not report")
		case r.RecordLag() > agent.LateHistory:
			risk("check "+recorderLog, "changes to etcd since %s are not recorded%s", Minute(r.At.Add(-r.RecordLag())), because(r.Problem))
		case r.UploadLag() > agent.LateHistory:
			risk("check "+recorderLog+"; it catches up by itself once uploads work", "the history since %s is not uploaded%s",
				Minute(r.At.Add(-r.UploadLag())), because(r.UploadProblem))
		}
	}
	return risks
}
