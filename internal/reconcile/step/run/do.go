package run

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/driver"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

func (s Step) Do(ctx context.Context, e remote.Env) error {
	if err := s.etcdSettled(ctx, e); err != nil {
		return err
	}
	if s.saves { // the last resort once rollback is no longer possible
		if err := remote.SaveSnapshot(ctx, e, remote.StayingVoters(e, "")); err != nil {
			return err
		}
	}
	if have := e.Have.Hosts[s.ID]; slices.Contains(s.Set, model.Kubelet) && unregistered(&have, s.Want, model.Kubelet) {
		if err := remote.RegisterNode(ctx, e); err != nil {
			return err
		}
	}
	if err := s.refreshControllers(ctx, e); err != nil {
		return err
	}
	if err := s.prepareProxy(ctx, e); err != nil {
		return err
	}
	if err := s.releaseKubeVIP(ctx, e); err != nil {
		return err
	}
	s.pruneOldVersions(ctx, e)
	defer s.drainMember(ctx, e)()
	return driver.Apply(ctx, e, s.request(e.Have.At(s.ID)))
}

// request tells the drivers what the step has planned.
func (s Step) request(have *model.Host) change.Request {
	restarts := lists.Where(s.Set, func(v model.Component) bool { return mustRestart(have, s.Want, v) })
	return change.Request{Want: s.Want, Set: s.Set, Conflicts: halted(have, s.Want, s.Set), Restarts: restarts, Pods: s.pods}
}

// etcdSettled waits until a member uses the storage format of its own minor version, which it adopts a few seconds after the last member
// is upgraded. The next minor version could not read the older format.
func (s Step) etcdSettled(ctx context.Context, e remote.Env) error {
	have := e.Have.Hosts[s.ID]
	if s.Set[0] != model.Etcd || !precond.Votes(have) || !precond.ChangesMinor(&have, s.Want, model.Etcd) ||
		precond.RollsBack(&have, s.Want, model.Etcd) {
		return nil
	}
	c, err := e.EtcdOn(ctx, s.ID)
	if err != nil {
		return err
	}
	is, err := c.Status(ctx)
	if err == nil && release.Minor(is.Version) >= 6 && !precond.SameMinor(is.Storage, is.Version) {
		return remote.NotYet("its etcd %s still uses the previous minor version's storage format", is.Version)
	}
	return err
}

// drainMember moves the API servers to other members if the step restarts a voter, because etcd aborts the requests in flight when
// it stops. A failure does not hold up the restart, which may be what repairs the cluster.
func (s Step) drainMember(ctx context.Context, e remote.Env) (restore func()) {
	have := e.Have.Hosts[s.ID]
	restarts := slices.Contains(s.pods, model.Etcd) ||
		slices.Contains(s.Set, model.Etcd) && rolls(&have, s.Want, []model.Component{model.Etcd})
	if !restarts {
		return func() {}
	}
	return remote.DrainVoter(ctx, e, s.ID)
}
