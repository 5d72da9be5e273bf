package recovery

import (
	"errors"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

func TestRestoreIsRefusedOnDocker(t *testing.T) {
	for id, refused := range map[model.HostID]bool{"cp1": true, "w1": false} {
		ob := &observe.Observation{Have: steptest.Made("cp1", "w1"), Shared: &pki.Shared{},
			Facts: map[model.HostID]inspect.Facts{id: {Runtimes: map[string]string{"cri-dockerd": "kubelet"}}}}
		err := Request{Whole: true, Snapshot: "s.db", Command: func(name string) string { return name }}.Refuse(ob)
		if refused != (errors.Is(err, ErrRefused) && strings.Contains(err.Error(), "Docker")) || !refused && err != nil {
			t.Errorf("Docker on %s: %v", id, err)
		}
	}
}
