package apply

import (
	"cmp"
	"context"
	"slices"

	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/lists"
)

// refuseWhile returns the check for the unfinished operations in one state.
func refuseWhile(progress observe.Progress) func(*Change, context.Context) {
	return func(c *Change, _ context.Context) {
		if len(c.plan.Stages) > 0 {
			c.refuseFor(c.unfinished(progress), "any change")
		}
	}
}

// earlierChange is the value of --accept-loss for whatever has stopped an earlier apply.
const earlierChange = "earlier-change"

// checkUnverified keeps an operation from taking a loss that stopped an apply for the normal state. It may repair the same hosts.
func (c *Change) checkUnverified(context.Context) {
	stopped := c.unfinished(observe.Unverified)
	elsewhere := c.plan.Any(func(s plan.Step, _ model.Cluster) bool { return !concerns(stopped, s.About().Host) })
	accepted := slices.Contains(c.op.AcceptLoss, earlierChange) || slices.Contains(c.op.AcceptLoss, baseline.All)
	if elsewhere && !accepted {
		c.refuseFor(orElse(stopped, "add --accept-loss "+earlierChange), "changes to other hosts")
	}
}

// checkOutOfService keeps the replicas on other nodes running, while those on the node of a stopped roll may be down.
func (c *Change) checkOutOfService(context.Context) {
	stopped := c.unfinished(observe.OutOfService)
	stopsOtherPods := c.plan.Any(func(s plan.Step, _ model.Cluster) bool {
		a := s.About()
		stopsPods := (a.Drains || a.Reboots || a.FailsNode) && c.mayRunPods(a.Host)
		return a.RestartsPods || (stopsPods && !concerns(stopped, a.Host))
	})

	if c.purpose == Applying {
		stopped = orElse(stopped, "take an upgrade or removal that has not begun out of the cluster file for now")
	}
	if stopsOtherPods {
		c.refuseFor(stopped, "stopping pods on other nodes")
	}
}

// mayRunPods goes by the kubelet if an API server is serving, but could not be queried.
func (c *Change) mayRunPods(id model.HostID) bool {
	node, listed := c.Seen.API.Nodes[id]
	unknown := !listed && c.Seen.API.Err != nil && len(c.Seen.Have.Serving()) > 0
	return node.Ready || (unknown && c.Seen.Have.At(id).Runs(model.Kubelet))
}

func (c *Change) unfinished(progress observe.Progress) []observe.Unfinished {
	return lists.Where(c.Seen.Unfinished(), func(u observe.Unfinished) bool { return u.Progress == progress })
}

// orElse adds an alternative to the advice.
func orElse(all []observe.Unfinished, fix string) []observe.Unfinished {
	return lists.Map(all, func(u observe.Unfinished) observe.Unfinished {
		u.Fix += "; or " + fix
		return u
	})
}

func concerns(all []observe.Unfinished, id model.HostID) bool {
	return slices.ContainsFunc(all, func(u observe.Unfinished) bool { return u.Host == id })
}

func (c *Change) refuseFor(all []observe.Unfinished, title string) {
	for _, u := range all {
		about := plan.About{Kind: "unfinished", Host: cmp.Or(u.Host, model.HostID(c.Seen.Have.Name)), Title: title}
		if u.Progress == observe.StillRunning {
			about.Kind = "roll"
		}
		c.refuse(plan.Refused{Step: about, Err: plan.OperatorError{Err: u}})
	}
}
