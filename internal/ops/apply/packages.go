package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/packages"
	"quorate.dev/quorate/internal/util/lists"
)

// Packages follow after the last step, and are not steps themselves: a host that cannot get them must not keep a plan from completing.

// kubeletAfter returns the version that a host's kubelet has after the plan, and whether the plan changes it.
func (c *Change) kubeletAfter(id model.HostID) (version string, changes bool) {
	is := c.Seen.Facts[id].Services[model.Kubelet].Version
	if n := len(c.plan.Stages); n > 0 {
		version = c.plan.Stages[n-1].After.Hosts[id].Components[model.Kubelet].Version
	}
	return cmp.Or(version, is), is != "" && version != "" && version != is
}

// planPackages finds the packages of the adopted kubelets that change version, or that an interrupted apply may have changed.
func (c *Change) planPackages(ctx context.Context) {
	ids := lists.Where(c.Seen.LoggedIn(), func(id model.HostID) bool {
		version, changes := c.kubeletAfter(id)
		return c.op.Hosts[id] != nil && c.Seen.Goal.Host(id).Services[model.Kubelet].IsAdopted() && version != "" &&
			(changes || slices.Contains(c.Unverified, id) || slices.Contains(c.unchecked, id))
	})
	states, errs := make([]packages.State, len(ids)), make([]error, len(ids))
	host.Each(ids, func(i int, id model.HostID) {
		version, _ := c.kubeletAfter(id)
		states[i], errs[i] = packages.Survey(ctx, c.op.Hosts[id], version)
	})
	updates := map[string][]model.HostID{}
	for i, id := range ids {
		s, names := states[i], states[i].Stale
		if _, changes := c.kubeletAfter(id); changes {
			names = s.Other
		}
		switch {
		case errs[i] != nil:
			c.plan.Notes = append(c.plan.Notes, fmt.Sprintf("the packages of %s could not be checked: %s", id, host.Reason(errs[i], string(id))))
		case len(names) == 0:
		case len(c.plan.Stages)+len(c.unchecked) == 0: // nobody is asked to approve such a plan, and it finishes no approved one
			c.plan.Notes = append(c.plan.Notes, fmt.Sprintf("%s: %s; %s", id, s.Problem(), s.Fix))
		default:
			what := strings.Join(names, ", ") + " to " + s.Version
			c.packaged, updates[what] = append(c.packaged, id), append(updates[what], id)
		}
	}
	after := "the last stage"
	if len(c.plan.Stages) == 0 {
		after = "the check has passed"
	}
	for _, what := range slices.Sorted(maps.Keys(updates)) {
		c.plan.Notes = append(c.plan.Notes, fmt.Sprintf("after %s, apply updates the packages %s on %s, switches their "+
			"repository to that minor version, and keeps their holds; where it cannot, it prints the commands",
			after, what, model.Join(updates[what], ", ")))
	}
}

// updatePackages takes one host at a time, because a package's scripts may restart the kubelet. It fails only if it is interrupted.
func (c *Change) updatePackages(ctx context.Context) error {
	note := c.op.Engine.Say
	for _, id := range c.packaged {
		note("%s: updating packages", id)
		version, _ := c.kubeletAfter(id)
		s, err := packages.Update(ctx, c.op.Hosts[id], c.Seen.Goal.LayoutOn(id), version)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil && len(s.Stale) == 0:
			note("warning: %v; run `quorate doctor` to check its packages", err)
		case err != nil:
			note("warning: %v; so that no package overwrites %s on %s, %s", err, version, id, s.Fix)
		case len(s.Stale) == 0:
			note("%s: no package needs an update", id)
		default:
			note("%s: updated the packages %s to %s", id, strings.Join(s.Stale, ", "), version)
		}
		if s.Backup != "" {
			note("%s: the previous repository files are backed up in %s", id, s.Backup)
		}
	}
	return nil
}
