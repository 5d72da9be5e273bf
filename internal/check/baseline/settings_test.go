package baseline

import (
	"errors"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestRollbackAfterTwoAttempts(t *testing.T) {
	set := func(c *model.Cluster, digest, version string) {
		c.Edit("cp1", func(h *model.Host) {
			h.Components[model.Scheduler] = model.ComponentState{Disk: model.Is(digest), Version: version}
		})
	}

	for name, tc := range map[string]struct{ onDisk, version, want string }{
		"as the change left it": {onDisk: "second", version: "v1", want: "original"},
		"edited since":          {onDisk: "edited", version: "v1", want: "edited"},
		"upgraded since":        {onDisk: "second", version: "v2", want: "second"},
	} {
		unit := &service.Service{Name: "kube-scheduler"}
		cp1 := hosttest.New("cp1")
		cp1.Handle(hosttest.Frames(map[string]string{"output": ""}))
		cp1.Put(unit.Path(), "original")
		desired := &goal.Host{}
		desired.Services[model.Scheduler] = unit
		e := remote.Env{Host: cp1, Have: steptest.Made("cp1", "w1").Clone(), Keep: func(string, string) {},
			Goal: &goal.Goal{Layout: layout.Systemd(), Want: steptest.Want("cp1", "w1").Clone(),
				Hosts: map[model.HostID]*goal.Host{"cp1": desired}}}

		for _, attempt := range []string{"first", "second"} {
			set(&e.Goal.Want, attempt, "v1")
			testenv.Check(t, saveSettings(t.Context(), e, model.Scheduler))
			cp1.Put(unit.Path(), attempt)
		}
		cp1.Put(unit.Path(), tc.onDisk)
		set(&e.Have, tc.onDisk, tc.version)
		set(&e.Goal.Want, "second", tc.version)

		restored, err := restoreSettings(t.Context(), e, model.Scheduler)

		file, _ := cp1.File(unit.Path())
		warnsOfEdit := errors.Is(err, errChangedSince) == (tc.onDisk == "edited")
		if !warnsOfEdit || string(file.Content) != tc.want || restored != (tc.want == "original") {
			t.Errorf("%s: the unit is %q; restored: %t, %v", name, file.Content, restored, err)
		}
	}
}

func TestSettingsAreKeptUntilAllHostsHaveTheNewOnes(t *testing.T) {
	want := steptest.Want("cp1 cp2", "w1")
	have := steptest.Fresh(want, steptest.Made("cp1 cp2", "w1"))
	have.Edit("w1", func(h *model.Host) { h.Reached = model.Is(false) })
	have.Edit("cp2", func(h *model.Host) { h.Components[model.Scheduler].Disk = model.Is("old") })
	if appliedEverywhere(have, want, model.Scheduler) || !appliedEverywhere(have, want, model.ControllerManager) {
		t.Error("only the change to the scheduler is incomplete")
	}

	have.Edit("cp2", func(h *model.Host) { h.Reached = model.Is(false) })
	if appliedEverywhere(have, want, model.ControllerManager) {
		t.Error("an unreachable host counts as changed")
	}
}
