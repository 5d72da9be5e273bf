package membership

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

func Rule(have *model.Host, at precond.Host, c model.Cluster) []plan.Step {
	if !at.Want.Roles.Has(model.EtcdHost) || c.Origins.EtcdUnmanaged() || !c.Bootstrapped() {
		return nil
	}
	m, known := have.Etcd.Member.Get()
	data, seen := have.Etcd.Data.Get()
	as := "as a learner"
	if c.NoFirstLearner {
		as = "as a new member"
	}
	switch {
	case !known || !seen:
		return nil
	case m == model.Voter && !data, m == model.Unstarted && !data && have.Etcd.Bootstrapped.Is(true) && !c.JoinsAsVoter():
		return []plan.Step{RemoveMember{Host: at, Reason: "its data is gone; an empty member must rejoin " + as}}
	case m != model.NoMember && have.Etcd.Damaged:
		return []plan.Step{RemoveMember{Host: at, Reason: "its data is damaged; it rejoins " + as}}
	case m != model.NoMember && have.Etcd.DataLost:
		return []plan.Step{RemoveMember{Host: at, Reason: "part of its write-ahead log is lost; it rejoins " + as}}
	case m == model.NoMember && data:
		return []plan.Step{SetAside{Host: at}}
	case m == model.NoMember && !have.Etcd.Bootstrapped.Is(true):
		return []plan.Step{MarkJoining{at}}
	case m == model.NoMember && c.JoinsAsVoter():
		return []plan.Step{AddVoter{at}}
	case m == model.NoMember:
		return []plan.Step{AddLearner{at}}
	case m == model.Learner && c.JoinsAsVoter():
		return []plan.Step{RemoveMember{Host: at, Reason: "this version of etcd cannot promote it; it rejoins as a voter"}}
	case m == model.Learner:
		return []plan.Step{Promote{at}}
	}
	return nil
}

// Exclusive is the exclusive resource that serializes changes to etcd's membership.
const Exclusive = "etcd members"
