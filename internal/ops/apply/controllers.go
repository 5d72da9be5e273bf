package apply

import (
	"context"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

// checkControllers refuses a controller manager without controllers. No comparison could stop that at the first host, because a standby
// runs none anyway. The file stays valid, so that other commands still work with it.
func (c *Change) checkControllers(context.Context) {
	for _, stage := range c.plan.Stages {
		for _, s := range stage.Steps {
			step, ok := s.(run.Step)
			if !ok || !slices.Contains(step.Set, model.ControllerManager) {
				continue
			}

			list := strings.Join(c.Seen.Goal.File.Spec.Components[model.ControllerManager.String()].ExtraArgs["controllers"], ",")
			if onlyDisables(list) {
				c.refuse(plan.Refused{Step: s.About(), Err: plan.OperatorError{Err: model.Problem{
					What: "spec.components.kube-controller-manager.extraArgs.controllers enables no controller",
					Fix:  `to keep the usual ones, write "` + list + `,*,bootstrapsigner,tokencleaner"`}}})
			}
			return
		}
	}
}

func onlyDisables(controllers string) bool {
	enables := func(name string) bool { return !strings.HasPrefix(name, "-") }
	return !slices.ContainsFunc(strings.Split(controllers, ","), enables)
}
