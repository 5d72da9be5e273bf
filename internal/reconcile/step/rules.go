package step

import (
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/addons"
	"quorate.dev/quorate/internal/reconcile/step/address"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/endpoint"
	"quorate.dev/quorate/internal/reconcile/step/membership"
	"quorate.dev/quorate/internal/reconcile/step/nodes"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/recovery"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/reconcile/step/setup"
	"quorate.dev/quorate/internal/reconcile/step/timer"
	"quorate.dev/quorate/internal/reconcile/step/upgrade"
)

// Rules returns the rules that propose steps. Most of the order comes from the steps' own preconditions. A recovery, a lost address, a
// restore onto new hosts and the first change to an adopted cluster also decide which of the ordinary steps are proposed.
func Rules() []plan.Rule {
	each := precond.EachHost
	ordinary := firstChange( // in order of preference
		leaderLast(address.Rule), address.FollowRule,
		each(setup.Rule),
		certs.CreateRule, each(certs.Rule),
		recovery.UnfenceRule, recovery.SupersededRule,
		each(membership.Rule),
		each(certs.KeyringRule), each(certs.ExpiredRule),
		each(endpoint.ReachRule),
		each(upgrade.WakeRule),
		leaderLast(run.SettingsFirst(run.InBatches(run.Rule))),
		run.SettingsFirst(upgrade.DrainRule),
		each(endpoint.AdminRule), each(endpoint.KubeletRule),
		addons.Rule,
		certs.PublishRule,
		endpoint.ProxyRule, each(endpoint.RetireRule), each(endpoint.RetireSharedRule), each(endpoint.KubeVIPRule),
		each(nodes.ConfigureRule), each(nodes.MasterRule),
		addons.ProxyRule,
		timer.Rule, each(timer.RecorderRule),
		recovery.FinishRule,
		nodes.LeaveRule, nodes.ForgetRule,
	)
	return []plan.Rule{recovery.Rule, recovery.UnlessRecovering(repairFirst(address.LostAddressesFirst(recovery.AfterRestore(ordinary))))}
}

// leaderLast restarts etcd's leader after the other members, so that leadership moves only once. Each transfer can fail requests in flight.
func leaderLast(rule plan.Rule) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		steps := rule(have, want)
		for i, s := range steps {
			r, runs := s.(run.Step)
			if held, is := s.(plan.Held); is {
				r, runs = held.Step.(run.Step)
			}
			_, moves := s.(address.BeginMove)
			if (moves || runs && r.RestartsEtcd()) && s.About().Host == have.Leader {
				return append(slices.Delete(steps, i, i+1), s)
			}
		}
		return steps
	}
}
