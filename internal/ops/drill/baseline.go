package drill

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/util/lists"
)

// noteBaseline notes what works before a drill, and returns a function that waits for it. Nothing is stored, because no drill is resumed.
func (r *Runner) noteBaseline(ctx context.Context, change *apply.Change, faults []Fault) (await func() error, _ error) {
	if r.Benchmark != nil { // its cluster has no workloads but the probes
		return func() error { return nil }, nil
	}

	checker := change.Checker("")
	checker.HostServices = slices.ContainsFunc(faults, Fault.endsSSH)
	ids := lists.Set(lists.Map(faults, func(f Fault) model.HostID { return f.Host }))
	before, err := checker.TakeWithPods(ctx, change.Seen, ids)

	return func() error {
		err := checker.Await(ctx, r.Engine.LastObserved(), before)
		if ctx.Err() != nil {
			return errInterrupted
		}
		return err
	}, err
}
