package engine

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/membership"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// A scale-down that would fail at its snapshot does not start.
func TestSnapshotIsTriedFirst(t *testing.T) {
	bare := hosttest.New("cp1")
	bare.Exit(1, "etcdctl is missing")
	e := &Engine{}
	e.observer.Hosts = map[model.HostID]host.Host{"cp1": bare}
	ob := seenOf(steptest.Made("cp1 cp2 cp3", ""))
	ob.Goal.Layout = layout.Systemd()
	ob.Goal.Layout.Origins[model.Etcd] = model.FoundUnits
	if got := e.unable(t.Context(), ob, plan.Plan{}); len(got) > 0 {
		t.Errorf("nobody leaves: %v", got)
	}
	got := e.unable(t.Context(), ob, plan.Plan{Stages: []plan.Stage{{Steps: []plan.Step{membership.RemoveMember{}}}}})
	if len(got) != 1 || !strings.Contains(got[0].Err.Error(), "etcdctl is missing") {
		t.Errorf("a member leaves: %v", got)
	}
}
