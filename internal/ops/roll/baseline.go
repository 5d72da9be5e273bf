package roll

import (
	"context"
	"path"
	"slices"

	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// newChecker keeps the baselines in the roll's own directory, so that they do not hold up an apply that repairs a cordoned node.
func (r *Roll) newChecker() *baseline.Checker {
	c := r.Change.Checker(path.Join(r.dir(), "baseline.json"))
	c.HostServices = true
	c.PodNetwork = finding.Finding{Level: finding.Error, Check: podnetwork.Check}.Blocks(r.IgnoreHostChecks)
	c.Accepted = slices.Concat(c.Accepted, r.Recipe.Retires)
	return c
}

// compare waits for what worked before the stage. A resumed roll reads that from the hosts, which are back by now.
func (r *Roll) compare(ctx context.Context, ids []model.HostID) (err error) {
	for _, id := range ids {
		if r.before == nil && err == nil {
			r.before, err = r.checker.Load(ctx, r.seen, id)
		}
	}
	if err != nil {
		return err
	}
	if r.before == nil {
		r.Engine.Say("warning: %s: found no record of what worked before, so workloads and services are not compared", plan.Hosts(ids))
		return nil
	}

	r.before.Hosts = ids // one may have left the file since
	r.checker.Cordoned = r.leftCordoned(ids)
	return r.report("compare", "wait for what worked before", ids, func(func(error)) error { return r.checker.Await(ctx, r.seen, r.before) })
}

// leftCordoned returns the nodes of the last stage that the operator had cordoned. After an earlier stage, a replica that waits for such
// a node stops the roll, or the next drain could take a second one down.
func (r *Roll) leftCordoned(ids []model.HostID) []model.HostID {
	if len(lists.Without(r.record.Remaining, ids)) > 0 {
		return nil
	}
	return lists.Where(ids, func(id model.HostID) bool { return r.record.Current[id].Cordoned })
}
