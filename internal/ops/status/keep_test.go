package status

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

func TestCompleteBackupsAndHistory(t *testing.T) {
	ago, on := now.Add(-7*time.Hour), model.Installed{Digest: "x", Valid: true}
	for want, change := range map[string]func(*inspect.Agent){
		"":                                 func(*inspect.Agent) {},
		"note: backups do not include KMS": func(a *inspect.Agent) { a.Report.Backup.Missing = []string{"KMS"} },
		"AT RISK: no host reports an upload of a snapshot to /b":  func(a *inspect.Agent) { a.Report.Backup.Snapshot = time.Time{} },
		"AT RISK: the last upload of the cluster's keys to /b is": func(a *inspect.Agent) { a.Report.Backup.Keys = ago },
		"AT RISK: cp1: the history recorder is stopped":           func(a *inspect.Agent) { a.Recorder.Valid = false },
		"AT RISK: cp1: the history recorder does not report":      func(a *inspect.Agent) { a.Recording.At = ago },
		"AT RISK: cp1: changes to etcd since 2026-11-21 05:00Z are not recorded: full": func(a *inspect.Agent) {
			a.Recording.Recorded, a.Recording.Problem = ago, "full"
		},
		"AT RISK: cp1: the history since 2026-11-21 05:00Z is not uploaded: 403": func(a *inspect.Agent) {
			a.Recording.Uploaded, a.Recording.UploadProblem = ago, "403"
		},
	} {
		o := observation(t)
		o.Goal.File.Spec.Keep = &spec.Keep{Snapshots: spec.Snapshots{EveryHours: 6}, History: &spec.History{},
			Backup: &spec.Backup{Directory: "/b"}}
		o.Goal.Want.Edit("cp1", func(h *model.Host) { h.BackupTo = "/b" })
		edit(o, "cp1", func(f *inspect.Facts) {
			f.Agent = inspect.Agent{Timer: on, Recorder: on,
				Report:    agent.Report{At: now, Backup: agent.Uploaded{Location: "/b", Snapshot: now, Keys: now}},
				Recording: agent.Recording{At: now, Started: ago, Uploads: true, Status: history.Status{Recorded: now, Uploaded: now}}}
			change(&f.Agent)
		})
		expect(t, Of(o, nil, "", now), want)
	}
}
