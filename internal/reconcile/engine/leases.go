package engine

import (
	"context"
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// leaseRequestTime is the default timeout of a leader election request. A leader keeps its lease through a shorter outage. After a longer
// one, it may look healthy until its last request has ended, and only then exit.
const leaseRequestTime = 5 * time.Second

// leases tracks the controller managers and schedulers whose lease this run may have cost.
type leases struct {
	atRisk []served
	exitBy time.Time // zero once they have been observed after that
}

// note records the units that a completed step has left without their API server for too long. Static pods are left to the kubelet,
// because the step that starts one may restart the kubelet.
func (l *leases) note(r *running, took time.Duration) {
	id := r.about.Host
	interim := r.env.Have.Only(id)
	r.step.Interim(&interim)
	before, during := r.env.Have.Hosts[id], interim.Hosts[id]

	stopped := func(v model.Component) bool { return before.Runs(v) && !during.Runs(v) }
	interrupted := stopped(model.APIServer) || stopped(model.Etcd)
	if !interrupted || took < leaseRequestTime {
		return
	}

	for _, v := range []model.Component{model.ControllerManager, model.Scheduler} {
		if during.Runs(v) && !during.Components[v].Pod {
			l.atRisk = append(l.atRisk, served{id, v})
			l.exitBy = time.Now().Add(leaseRequestTime)
		}
	}
}

// crashLooping tells a step which services of its host are broken. A leader that has only lost its lease is not, and keeps its drop-ins.
func (l leases) crashLooping(id model.HostID, f inspect.Facts) func(model.Component) bool {
	return func(v model.Component) bool { return f.CrashLooping(v) && !slices.Contains(l.atRisk, served{id, v}) }
}

// observeLeaders observes the hosts once the leaders that have lost their lease have exited, so that the run starts them before it ends.
func (w *work) observeLeaders(ctx context.Context) (*observe.Observation, error) {
	if err := pause(ctx, time.Until(w.leases.exitBy)); err != nil {
		return nil, err
	}

	w.leases.exitBy = time.Time{}
	return w.Observe(ctx)
}
