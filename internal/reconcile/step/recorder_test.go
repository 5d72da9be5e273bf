package step_test

import (
	"testing"

	"quorate.dev/quorate/internal/model"
)

func withBackups(want model.Cluster) model.Cluster {
	want = want.Clone()
	for _, id := range want.IDs() {
		want.Edit(id, func(h *model.Host) {
			if h.Roles.Has(model.EtcdHost) {
				h.Agent, h.BackupTo = model.Installed{Digest: "timer", Valid: true}, "/backups"
				h.Recorder = model.Installed{Digest: "recorder", Valid: true}
			}
		})
	}
	return want
}

// Backups wait for a working cluster, and that must not hold up a plan that works without them.
func TestBackupsBlockNoPlan(t *testing.T) {
	recorders := 0
	for _, s := range scenes {
		without := s.plan()
		s.backups = true
		with := s.plan()
		if len(without.Blocked) == 0 && len(with.Blocked) > 0 {
			t.Errorf("%s: %v", s.name, with.Blocked)
		}
		for _, stage := range with.Stages {
			for _, step := range stage.Steps {
				if step.About().Kind == "history" {
					recorders++
				}
			}
		}
	}
	if recorders < len(scenes) {
		t.Errorf("only %d recorders were installed in %d scenes", recorders, len(scenes))
	}
}
