package apply

import (
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

func TestDropInThatReplacesTheCommand(t *testing.T) {
	unit := &service.Service{Name: "kube-scheduler", Unit: "[Service]\nExecStart=/bin/kube-scheduler --v=4\n"}
	run := run.Step{Set: []model.Component{model.Scheduler}}
	run.ID = "cp1"
	for name, c := range map[string]struct {
		dropIn, crashing, current, blocked bool
	}{
		"a change would be ignored": {dropIn: true, blocked: true},
		"no drop-in":                {},
		"it is moved aside":         {dropIn: true, crashing: true},
		"only a start":              {dropIn: true, current: true},
	} {
		f := inspect.Facts{Services: map[model.Component]service.State{model.Scheduler: {CrashLooping: c.crashing}}}
		if c.dropIn {
			f.Overrides[model.Scheduler].DropIns = []string{"/etc/systemd/system/kube-scheduler.service.d/debug.conf"}
		}
		if c.current {
			f.Sums = map[string]string{unit.Path(): host.Sum(unit.Rendered()[0].Content)}
		}
		ob := &observe.Observation{Goal: &goal.Goal{Hosts: map[model.HostID]*goal.Host{"cp1": {}}},
			Facts: map[model.HostID]inspect.Facts{"cp1": f}}
		ob.Goal.Hosts["cp1"].Services[model.Scheduler] = unit
		if got := overridden(ob, plan.Plan{Stages: []plan.Stage{{Steps: []plan.Step{run}}}}); (len(got) > 0) != c.blocked {
			t.Errorf("%s: %v", name, got)
		}
	}
}
