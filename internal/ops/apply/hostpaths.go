package apply

import (
	"context"
	"strings"

	"quorate.dev/quorate/internal/check/upgrade"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/lists"
)

// checkHostPaths refuses the operations that would take one host's paths or unit names for another's.
func (c *Change) checkHostPaths(context.Context) {
	hosts := c.Seen.Goal.File.OtherLayouts()
	for _, id := range c.Seen.Goal.IDs() {
		hasOwnPath := c.Seen.Goal.LayoutOn(id).Kubelet.Kubeconfig != c.Seen.Goal.Layout.Kubelet.Kubeconfig
		if hasOwnPath && !c.Seen.Goal.Host(id).Origin.Found() { // it was reinstalled, and a clone would have the usual path
			hosts = lists.Add(hosts, string(id))
		}
	}
	if len(hosts) == 0 || !c.proceeds() {
		return
	}

	operation := c.copiesBetweenHosts()
	if operation == "" {
		return
	}

	problem := model.Problemf("this needs the same paths and unit names on all hosts, and those on %s differ", strings.Join(hosts, ", ")).
		WithFix("see docs/adopt-units.md#unusual-layouts")
	c.refuse(plan.Refused{Step: plan.About{Kind: "host-paths", Title: operation}, Err: plan.OperatorError{Err: problem}})
}

// copiesBetweenHosts names the operation if it needs one layout on all hosts, or returns "".
func (c *Change) copiesBetweenHosts() string {
	switch c.purpose {
	case Recovering:
		return ""
	case Applying:
	default:
		return string(c.purpose)
	}

	if upgrade.Begins(c.Seen) {
		return "upgrade the cluster"
	}
	for _, id := range c.Seen.Have.IDs() {
		switch h := c.Seen.Have.At(id); {
		case h.Unlisted:
		case h.Roles == 0 || h.BecomesWorker:
			return "remove a host or change its role"
		case !c.Seen.Goal.Host(id).Origin.Found():
			return "add a host"
		case h.Move.Active():
			return "change a host's address"
		}
	}
	return ""
}
