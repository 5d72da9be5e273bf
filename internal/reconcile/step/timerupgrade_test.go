package step_test

import (
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
)

// Otherwise the snapshot that the timer takes for the new version would have the old version's data.
func TestTimerLearnsTheVersionAfterTheAPIServers(t *testing.T) {
	have, want := kubeadmUpgrade(true, "3.6.18")
	planes := []model.HostID{"cp1", "cp2", "cp3"}
	for _, id := range planes {
		have.Edit(id, func(h *model.Host) { h.Agent, h.BackupTo = model.Installed{Digest: "old", Valid: true}, "/b" })
		want.Edit(id, func(h *model.Host) { h.Agent, h.BackupTo = model.Installed{Digest: "new", Valid: true}, "/b" })
	}
	updated := 0
	for _, stage := range plan.Make(have, want, step.Rules()).Stages {
		for _, s := range stage.Steps {
			if s.About().Kind == "keep" {
				updated++
				for _, id := range planes {
					if is := have.Hosts[id].Components[model.APIServer].Version; is != want.Hosts[id].Components[model.APIServer].Version {
						t.Errorf("the timer on %s is updated while %s runs %s", s.About().Host, id, is)
					}
				}
			}
		}
		for _, s := range stage.Steps {
			s.Effect(&have)
		}
	}
	if updated != len(planes) {
		t.Errorf("%d timers are updated, want %d", updated, len(planes))
	}
}
