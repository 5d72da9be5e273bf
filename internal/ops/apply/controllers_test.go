package apply

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

func TestControllerManagerWithoutControllersIsRefused(t *testing.T) {
	restart := run.Step{Host: precond.On("cp1", &model.Host{}), Set: []model.Component{model.ControllerManager}}
	for _, tc := range []struct {
		controllers spec.Values
		refused     bool
	}{
		{controllers: nil},
		{controllers: spec.Values{"*,-cronjob"}},
		{controllers: spec.Values{"-cronjob", "*"}},
		{controllers: spec.Values{"-cronjob,-ttl"}, refused: true},
	} {
		c := removal(t)
		c.plan.Stages = []plan.Stage{{Steps: []plan.Step{restart}}}
		c.Seen.Goal.File = &spec.Cluster{}
		c.Seen.Goal.File.Spec.Components = map[string]spec.Component{
			"kube-controller-manager": {ExtraArgs: map[string]spec.Values{"controllers": tc.controllers}}}

		c.checkControllers(t.Context())

		if err := c.Refusal(); (err != nil) != tc.refused {
			t.Errorf("%q: got %v", tc.controllers, err)
		}
	}
}
