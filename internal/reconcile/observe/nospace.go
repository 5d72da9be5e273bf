package observe

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/component"
)

// Raised reports whether any member reports an alarm of this kind.
func (v EtcdView) Raised(kind string) bool {
	for _, st := range v.Status {
		if slices.ContainsFunc(st.Alarms, func(a etcd.Alarm) bool { return a.Kind == kind }) {
			return true
		}
	}
	return false
}

// writes reports a NOSPACE alarm, and whether applying the file can clear it. A recovery replaces the database and disarms its alarms.
func (o *Observation) writes(g *goal.Goal) model.Writes {
	if !o.Etcd.Raised(etcd.NoSpace) || o.recoveringByFacts() {
		return model.Writes{}
	}
	w := model.Writes{NoSpace: true, CanDisarm: !g.Layout.Origins.EtcdUnmanaged()}
	for id, st := range o.Etcd.Status {
		var desired int64
		if h := g.Hosts[id]; h != nil && component.SetsEtcdQuota(h.Inputs) {
			desired = component.EtcdQuota(h.Inputs)
		}
		if !hasRoom(st.DBSize, cmp.Or(desired, st.Quota)) {
			w.CanDisarm = false
		} else if !hasRoom(st.DBSize, st.Quota) {
			w.AwaitQuota = w.AwaitQuota.With(id)
		}
	}
	return w
}

// hasRoom reports whether a tenth of the quota is free: a full database can be just below it, because etcd rejects the write that would
// exceed it. A quota of 0 is unknown, and a negative one is no limit.
func hasRoom(size, quota int64) bool { return quota < 0 || size < quota-quota/10 }
