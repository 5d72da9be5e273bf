package precond

import (
	"testing"

	"quorate.dev/quorate/internal/model"
)

// A workload may keep its own etcd's data in the usual directory. That is no reason to drain and clean up its node.
func TestDataAloneDemotesNoWorker(t *testing.T) {
	for _, wasMember := range []bool{false, true} {
		have := model.Host{Etcd: model.EtcdState{Data: model.Is(true), Bootstrapped: model.Is(wasMember), Member: model.Is(model.NoMember)}}
		have.Components[model.Etcd] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
		if Demoted(&have, &model.Host{Roles: model.Worker}) != wasMember {
			t.Errorf("Demoted is not %v", wasMember)
		}
	}
}
