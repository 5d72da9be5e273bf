package observe

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// Recovering reports whether a recovery is in progress.
func (o *Observation) Recovering() bool {
	if o.Goal == nil {
		return false
	}
	_, _, ok := o.Have.Recovering(o.Goal.Want)
	return ok
}

// RecoveryOn returns the recovery that is requested for a host, or else the one recorded on it.
func (o *Observation) RecoveryOn(id model.HostID) (goal.Recovery, bool) {
	if r := o.Goal.Recovery; r != nil && r.At == id {
		return *r, true
	}
	return o.Recorded(id)
}

// Recorded returns the recovery that is recorded on a host.
func (o *Observation) Recorded(id model.HostID) (goal.Recovery, bool) {
	r := o.Facts[id].Recovery
	if r == nil {
		return goal.Recovery{}, false
	}
	return goal.Recovery{At: id, Recovery: *r, Others: o.HostsAt(o.Goal, r.Outside)}, true
}

// recoveryState returns the progress of a recovery on a host.
func (o *Observation) recoveryState(id model.HostID, f inspect.Facts) model.RecoveryState {
	s := model.RecoveryState{Aside: f.EtcdReplaced, Unfenced: f.NoFence}
	if r, there := o.Recorded(id); there {
		s.Chosen, s.Pruned = r.Model(), r.Pruned
	}
	if r, there := o.RecoveryOn(id); there {
		fresh, staged := f.Staged[r.ID]
		s.InPlace = f.Data && f.DataOf == r.ID
		s.Staged = staged && (fresh || r.From != "") && !s.InPlace
	}
	return s
}

// recoveringByFacts is like Recovering, but works before Have is assembled.
func (o *Observation) recoveringByFacts() bool {
	c := model.New(o.Goal.Want.Name)
	for id, f := range o.Facts {
		if f.Err == nil && (f.Recovery != nil || id == o.Goal.Want.Survivor) {
			c.Put(id, model.Host{Roles: model.EtcdHost, Reached: model.Is(true),
				Etcd: model.EtcdState{Recovery: o.recoveryState(id, f), Superseded: model.SetOf(f.SupersededIDs()...)}})
		}
	}
	_, _, ok := c.Recovering(o.Goal.Want)
	return ok
}

// awaitsDisarm reports whether the survivor of a recovery leads its new cluster, but has alarms that came with the data. CORRUPT fails
// the health check until the recovery's last step disarms it, so that step must not wait for the check.
func (o *Observation) awaitsDisarm(id model.HostID, f inspect.Facts) bool {
	st := o.Etcd.Status[id]
	return st.IsLeader() && len(st.InheritedAlarms()) > 0 && o.recoveryState(id, f).InPlace && o.recoveringByFacts()
}
