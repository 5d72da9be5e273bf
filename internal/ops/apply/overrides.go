package apply

import (
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

// overridden refuses steps that write a unit whose command is overridden by a drop-in, because they would appear to succeed but have no
// effect. A service that is crash-looping with such a drop-in is repaired instead.
func overridden(ob *observe.Observation, p plan.Plan) (refused []plan.Refused) {
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			run, is := s.(run.Step)
			if !is {
				continue
			}
			f := ob.Facts[run.ID]
			for _, v := range run.Set {
				unit := ob.Goal.Host(run.ID).Services[v]
				if found, is := ob.ReplacedCommand(run.ID, v); is && !f.CrashLooping(v) && changesUnit(unit, f) {
					problem := model.Problem{Check: model.DropInCheck, What: found.Located(), Fix: found.Fix}
					refused = append(refused, plan.Refused{Step: s.About(), Err: problem})
				}
			}
		}
	}
	return refused
}

func changesUnit(s *service.Service, f inspect.Facts) bool {
	return slices.ContainsFunc(s.Rendered(), func(file host.File) bool {
		return file.Path == s.Path() && f.Sums[file.Path] != host.Sum(file.Content)
	})
}
