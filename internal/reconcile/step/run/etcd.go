package run

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

var etcdMember = traits{
	group:   etcdAlone,
	seconds: 10,
	vital:   true,
	stays:   true,
	ready:   Step.etcdReady,
	fits:    func(have, _ *model.Host) bool { return have.Etcd.Healthy.Is(true) },
	wrong:   func(*model.Host) string { return "running, but not serving (no restart)" },
	runs: func(h, _ *model.Host) {
		h.Etcd.Data, h.Etcd.Bootstrapped, h.Etcd.Healthy = model.Is(true), model.Is(true), model.Is(true)
		if !h.Etcd.Member.Is(model.Learner) {
			h.Etcd.Member = model.Is(model.Voter)
		}
	},
	stopped: func(h *model.Host) { h.Etcd.Healthy, h.Etcd.Data = model.Is(false), model.Is(true) },
}

// Outdate implements plan.Outdating. Without a running member there is no member list, and new hosts could be voters without data.
func (s Step) Outdate(c *model.Cluster) {
	if slices.Contains(s.Set, model.Etcd) {
		c.ExpectMembers()
	}
}

func (s Step) etcdReady(c model.Cluster, h model.Host) error {
	if why := feature.StartMember.Refusal(c.Origins); why != "" {
		return plan.CauseError{Host: s.ID, What: why}
	}
	if err := s.canStartMember(c, h); err != nil || !c.Origins.Cloned(model.Etcd) {
		return err
	}
	return s.listsMembers(c, h)
}

// canStartMember lets a member start with its own data, as a listed learner, during the bootstrap, or as an initial member that has never
// started. In an existing cluster, a voter without data never starts, because it has lost the record of its votes.
func (s Step) canStartMember(c model.Cluster, h model.Host) error {
	data, known := h.Etcd.Data.Get()
	if !known {
		return fmt.Errorf("could not determine whether it has etcd data: %s", h.Etcd.Data.Why())
	}
	member := h.Etcd.Member
	if err := s.Partitioned(c, h, model.Etcd, h.Etcd.Healthy.Is(true)); err != nil {
		return err
	}
	switch {
	case h.Etcd.Damaged:
		return errors.New("its etcd data is damaged, so etcd cannot start from it")
	case h.Etcd.DataLost:
		return errors.New("part of its write-ahead log is lost, so it cannot restart from its data")
	case data && member.Is(model.NoMember) && c.Bootstrapped():
		return errors.New("it has the data of a removed member, which must be moved aside first")
	case data, member.Is(model.Learner):
		return nil
	case c.ControlPlaneLost() != nil:
		return plan.OperatorError{Err: c.ControlPlaneLost()}
	case !c.Bootstrapped():
		return s.bootstrapReady(c)
	case c.AwaitsFirstStart(&h):
		return nil
	case !c.Quorum(""):
		return precond.NoQuorum(c, ", and this member has no data: bring another member back, or restore a snapshot")
	}
	if c.JoinsAsVoter() {
		return errors.New("it must be added to etcd first")
	}
	return errors.New("it joins as a learner first")
}

// bootstrapReady makes all reachable initial members start together. Those that start later are already on the member list.
func (s Step) bootstrapReady(c model.Cluster) error {
	total, there := 0, 0
	var missing []string
	for _, id := range c.Critical() {
		h := c.Hosts[id]
		if !h.Roles.Has(model.EtcdHost) {
			continue
		}
		total++
		if !h.Up() || h.Obstacle.Or("?") != "" {
			missing = append(missing, string(id))
			continue
		}
		there++
		if !h.Certs.Or(model.Installed{}).Valid || h.Binaries.Or("") == "" || s.Want.Components[model.Etcd].Pod && !h.Runs(model.Kubelet) {
			return fmt.Errorf("%s, which starts together with it, is not prepared yet", id)
		}
	}
	if there <= total/2 {
		return model.Problemf("only %d of %d etcd hosts are available, too few for a quorum", there, total).
			WithFix("bring back %s", strings.Join(missing, ", "))
	}
	return nil
}

// RestartsEtcd reports whether the step restarts a running member.
func (s Step) RestartsEtcd() bool { return s.rolls && slices.Contains(s.Set, model.Etcd) }

// listsMembers delays editing an adopted member's --initial-cluster until etcd's own membership has changed. A member that loses its data
// may bootstrap from that list.
func (s Step) listsMembers(c model.Cluster, h model.Host) error {
	if !h.Runs(model.Etcd) || model.Same(h.Components[model.Etcd].Disk, s.Want.Components[model.Etcd].Disk) {
		return nil
	}
	_, moves := precond.Anyone(c, func(h model.Host) bool { return h.Move.Active() })
	for _, id := range c.Critical() {
		switch other := c.Hosts[id]; {
		case moves && other.Roles.Has(model.EtcdHost) && other.Etcd.Data.Is(true) && !other.Etcd.Member.Known():
			// The members that have moved took quorum with them, and so there is no member list.
		case other.Roles == 0 && !other.Etcd.Member.Is(model.NoMember):
			return fmt.Errorf("%s is still an etcd member", id)
		case other.Roles.Has(model.EtcdHost) && !other.Etcd.Member.Is(model.Voter):
			return precond.NotYet(c, id, fmt.Sprintf("%s is not an etcd voter yet", id))
		}
	}
	return nil
}
