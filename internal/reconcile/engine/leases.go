package engine

import (
	"context"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// leaseRequestTime is the default timeout of a leader election request. A leader keeps its lease through a shorter outage. After a longer
// one, it may look healthy until its last request has ended, and only then exit.
const leaseRequestTime = 5 * time.Second

// mayHaveCostLease reports whether a completed step has left its host's controller manager or scheduler without the API for too long.
func (r *running) mayHaveCostLease(took time.Duration) bool {
	id := r.about.Host
	interim := r.env.Have.Only(id)
	r.step.Interim(&interim)
	before, during := r.env.Have.Hosts[id], interim.Hosts[id]

	stopped := func(v model.Component) bool { return before.Runs(v) && !during.Runs(v) }
	keptRunning := during.Runs(model.ControllerManager) || during.Runs(model.Scheduler)
	return took >= leaseRequestTime && keptRunning && (stopped(model.APIServer) || stopped(model.Etcd))
}

// observeLeaders observes the hosts once the leaders that have lost their lease have exited, so that the run starts them before it ends.
func (w *work) observeLeaders(ctx context.Context) (*observe.Observation, error) {
	if err := pause(ctx, time.Until(w.leadersExitBy)); err != nil {
		return nil, err
	}

	w.leadersExitBy = time.Time{}
	return w.Observe(ctx)
}
