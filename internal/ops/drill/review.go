package drill

import (
	"context"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/lists"
)

// review refuses faults that a host would not recover from, such as killing an etcd that would start with --force-new-cluster.
func (r *Runner) review(ctx context.Context, setup *Setup, d Drill) (*apply.Change, error) {
	steps := lists.Map(d.faults, func(f Fault) plan.Step { return faultStep{f} })
	op := apply.Operation{Engine: r.Engine, Hosts: r.Hosts, AcceptOutage: r.AcceptOutage, AcceptLoss: r.AcceptLoss,
		ReadyTimeout: r.ReadyTimeout}
	change := op.Review(ctx, apply.Drilling, setup.Observation, plan.AtOnce(setup.Have, steps...))
	if err := change.Refusal(); err != nil {
		return nil, RefusedError{fmt.Errorf("%s: %w", d.Name, err)}
	}
	return change, nil
}

// faultStep is a fault that is injected and undone.
type faultStep struct{ Fault }

func (f faultStep) About() plan.About {
	disturbs := plan.Disturbance{Reboots: f.endsSSH(), FailsNode: f.takesNode() || f.takesHost()}
	return plan.About{Kind: "drill", Host: f.Host, Title: f.String(), Disturbance: disturbs}
}

func (faultStep) Need(model.Cluster) error { return nil }

func (faultStep) Effect(*model.Cluster) {}
