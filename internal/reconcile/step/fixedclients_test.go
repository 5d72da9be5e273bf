package step_test

import (
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

func TestRestartThatCutsOffAFixedClientIsAnOutage(t *testing.T) {
	for name, c := range map[string]struct {
		client    model.FixedClient
		restarted model.Component
		outage    bool
	}{
		"its only API server": {client: model.FixedClient{Hosts: steptest.Hosts("cp1")}, restarted: model.APIServer, outage: true},
		"one of its two":      {client: model.FixedClient{Hosts: steptest.Hosts("cp1 cp2")}, restarted: model.APIServer},
		"another API server":  {client: model.FixedClient{Hosts: steptest.Hosts("cp2")}, restarted: model.APIServer},
		"behind a proxy":      {client: model.FixedClient{Hosts: steptest.Hosts("cp1"), Separate: true}, restarted: model.APIServer},
		"another component":   {client: model.FixedClient{Hosts: steptest.Hosts("cp1")}, restarted: model.Scheduler},
		"its only etcd member": {client: model.FixedClient{Hosts: steptest.Hosts("cp1"), Needs: model.AnyEtcdMember},
			restarted: model.Etcd, outage: true},
	} {
		have := steptest.Made("cp1 cp2 cp3", "w1")
		have.Fixed = []model.FixedClient{c.client}
		have.Edit("cp1", func(h *model.Host) { h.Components[c.restarted].Running = model.Is(model.Older) })

		p := plan.Make(have, steptest.Want("cp1 cp2 cp3", "w1"), step.Rules())
		outage, advised := p.Risk() == plan.Outage, len(p.FixedClientAdvice()) > 0
		if p.Empty() || outage != c.outage || advised != c.outage {
			t.Errorf("%s: advice %q for\n%s", name, p.FixedClientAdvice(), p.Text())
		}
	}
}
