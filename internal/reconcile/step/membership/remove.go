package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/etcd/drain"
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

// RemoveMember removes a host from etcd's member list.
type RemoveMember struct {
	precond.Host
	Reason string
	// Healthy marks a working member that leaves for good. The removal of any other is a repair, or part of an address change.
	Healthy bool
}

func (s RemoveMember) About() plan.About {
	return plan.About{Kind: "remove-member", Host: s.ID, Title: "remove from etcd", Why: s.Reason, Exclusive: Exclusive,
		Disturbance: plan.Disturbance{StopsEtcd: s.Healthy}}
}

func (s RemoveMember) Need(c model.Cluster) error {
	if c.Conflict != "" {
		return plan.Conflict(c)
	}
	if why := feature.RemoveMember.Problem(c.Origins); why.Exists() {
		if c.At(s.ID).Runs(model.APIServer) { // the rest of the plan would remove only half of the host
			return plan.OperatorError{Err: why}
		}
		return plan.Cause(s.ID, why)
	}
	if !c.Quorum("") {
		return precond.NoQuorum(c, ", so its membership cannot change")
	}
	after := c.Clone()
	if s.Effect(&after); !after.Quorum("") {
		return model.Problemf("without it etcd would have no quorum").WithFix("another member must come back or join first")
	}
	if h := c.Hosts[s.ID]; h.Up() && h.Runs(model.APIServer) && s.Want.Roles == 0 {
		return errors.New("its API server is still running")
	}
	if c.Hosts[s.ID].Up() && s.Want.Roles == 0 {
		return s.Unused(c)
	}
	return nil // no client can use a dead member, and removing it lowers the quorum
}

func (s RemoveMember) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Etcd.Member, h.Move.OldPeerURL = model.Is(model.NoMember), false
		if h.Etcd.Healthy.Known() {
			h.Etcd.Healthy = model.Is(false)
		}
	})
}

func (s RemoveMember) Interim(c *model.Cluster) { s.Effect(c) }

// Do implements Action. If the member is the leader, it transfers leadership first, so that clients do not wait for an election.
func (s RemoveMember) Do(ctx context.Context, e remote.Env) error {
	c, err := e.Etcd(ctx)
	if err != nil {
		return err
	}
	m, there, err := listed(ctx, e, c, s.ID)
	if err != nil || !there {
		return err
	}
	// Save a snapshot first, so that the removal can be undone.
	at, err := remote.Leader(ctx, e, c)
	if err != nil {
		return err
	}
	voters := remote.StayingVoters(e, s.ID)
	if len(voters) == 0 && e.On(at) != nil {
		voters = append(voters, at)
	}
	if err := remote.SaveSnapshot(ctx, e, voters); err != nil {
		return err
	}
	if e.Have.Hosts[s.ID].Etcd.Healthy.Is(true) && s.Want.Roles == 0 {
		staying := lists.Where(drain.Balancers(e.Have, "", e.Goal.Layout, e.On), func(b drain.Balancer) bool {
			return precond.Stays(e.Have.Hosts[model.HostID(b.Name())])
		})
		drain.Await(ctx, string(s.ID), staying, e.Say)
	}
	if at == s.ID {
		if err := remote.TransferLeadership(ctx, e, s.ID, c); err != nil {
			return fmt.Errorf("transfer leadership before it is removed: %w", err)
		}
	}
	// Retry here, because each repetition of the step saves a snapshot, which pushes an older one off its host.
	for begun := time.Now(); ; {
		err := c.Remove(ctx, m.ID)
		if !errors.Is(err, etcd.ErrNotSettled) || time.Since(begun) > time.Minute || !wait.Sleep(ctx, 250*time.Millisecond) {
			return retryIfEarly(err)
		}
	}
}
