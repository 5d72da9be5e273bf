package remote

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/etcd/drain"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// StayingVoters are members of etcd that serve and are not about to leave. The leader comes last, because a snapshot slows the
// member that sends it, and every request needs the leader.
func StayingVoters(e Env, but model.HostID) (ids []model.HostID) {
	for _, id := range e.Have.IDs() {
		h := e.Have.Hosts[id]
		if id != but && h.Up() && h.Roles.Has(model.EtcdHost) && h.Etcd.Member.Is(model.Voter) && h.Etcd.Healthy.Is(true) && e.On(id) != nil {
			ids = append(ids, id)
		}
	}
	if i := slices.Index(ids, e.Have.Leader); i >= 0 {
		ids = append(slices.Delete(ids, i, i+1), e.Have.Leader)
	}
	return ids
}

// SaveSnapshot saves a snapshot on the first of the members' hosts that can hold one.
func SaveSnapshot(ctx context.Context, e Env, members []model.HostID) error {
	if len(members) == 0 {
		return errors.New("a snapshot is required first, and no etcd member could be queried for one")
	}
	var errs []error
	for _, id := range members {
		snap, err := etcd.SaveSnapshot(ctx, e.On(id), e.Goal.LayoutOn(id))
		if err == nil {
			e.Say("%s: snapshot %s (%s)", id, snap.Path, snap)
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// addedAsVoter reports whether the step's host has joined etcd as a voter, so that there may be neither quorum nor an API until it starts.
func (e Env) addedAsVoter() bool {
	return e.Have.JoinsAsVoter() && e.Have.Hosts[e.ID()].Etcd.Member.Is(model.Unstarted)
}

// Members returns etcd's member list for a host that joins.
func Members(ctx context.Context, e Env) ([]etcd.Member, error) {
	if e.addedAsVoter() {
		return lists.Map(slices.Sorted(maps.Keys(e.Listed)), func(id model.HostID) etcd.Member { return e.Listed[id] }), nil
	}
	c, err := e.Etcd(ctx)
	if err != nil {
		return nil, err
	}
	return c.Members(ctx)
}

func Leader(ctx context.Context, e Env, c *etcd.Client) (model.HostID, error) {
	st, err := c.Status(ctx)
	if err != nil {
		return "", err
	}
	members, err := c.Members(ctx)
	if err != nil {
		return "", err
	}
	for _, m := range members {
		if m.ID != st.Leader {
			continue
		}
		for id, seen := range e.Listed { // an adopted member may not have its host's name
			if seen.ID == m.ID {
				return id, nil
			}
		}
		return model.HostID(m.Name), nil
	}
	return "", errors.New("etcd currently has no leader")
}

// DrainVoter moves leadership and the API servers' connections away from a host's member, if it is a voter and another one remains.
func DrainVoter(ctx context.Context, e Env, id model.HostID) (restore func()) {
	if !precond.Votes(e.Have.Hosts[id]) || len(StayingVoters(e, id)) == 0 {
		return func() {}
	}
	errLeader := stepDown(ctx, e, id)
	balancers := drain.Balancers(e.Have, id, e.Goal.Layout, e.On)
	restore, err := drain.Member(ctx, string(id), balancers, time.Minute, e.Say)
	if err = errors.Join(errLeader, err); err != nil {
		e.Say("%s: requests may fail while its etcd member restarts: %v", id, err)
	}
	return restore
}

// stepDown transfers leadership if the member is the leader. etcd does so when it stops, but only after it has closed its port and
// waited for its clients. To quorate-lb that looks like a failed leader, and an adopted unit may be killed before then.
func stepDown(ctx context.Context, e Env, id model.HostID) error {
	if seen := e.Have.Leader; seen != "" && seen != id {
		return nil
	}
	other, err := e.Etcd(ctx)
	if err != nil {
		return err
	}
	if at, err := Leader(ctx, e, other); err != nil || at != id {
		return err
	}
	return TransferLeadership(ctx, e, id, other)
}

// TransferLeadership makes the member that to is connected to the leader.
func TransferLeadership(ctx context.Context, e Env, from model.HostID, to *etcd.Client) error {
	st, err := to.Status(ctx)
	if err != nil {
		return err
	}
	own, err := e.EtcdOn(ctx, from)
	if err != nil {
		return err
	}
	return drain.Paused(ctx, drain.Balancers(e.Have, "", e.Goal.Layout, e.On), e.Say, func() error { return own.MoveLeader(ctx, st.ID) })
}
