package collect

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// recheckOldEtcd repeats the failed health checks of old members over gRPC. Their /health fails without quorum or with any alarm, whatever
// its parameters say, and their static pods may have no port for it.
func (o *Observer) recheckOldEtcd(ctx context.Context, ob *observe.Observation, shared *pki.Shared) {
	if shared == nil || ob.Goal.Layout.Origins.EtcdUnmanaged() {
		return
	}
	ids := lists.Where(ob.IDs(), func(id model.HostID) bool {
		f := ob.Facts[id]
		if version := f.Services[model.Etcd].Version; version != "" && release.EtcdHealthParameters.In(version) {
			return false
		}
		return f.Err == nil && f.Up(model.Etcd) && !f.EtcdLocal && !f.EtcdHealth && !f.Superseded && !ob.Pending[id]
	})
	facts := lists.Map(ids, func(id model.HostID) inspect.Facts { return ob.Facts[id] })
	ctx, cancel := limits.With(ctx, limits.ServiceRequest)
	defer cancel()
	host.Each(ids, func(i int, id model.HostID) {
		c, err := o.Etcd(ctx, o.Hosts[id], shared)
		if err != nil {
			return
		}
		s, err := c.Status(ctx)
		if err != nil || release.EtcdHealthParameters.In(s.Version) {
			return
		}
		corrupt := slices.ContainsFunc(s.Alarms, func(a etcd.Alarm) bool { return a.Kind == etcd.Corrupt })
		f := &facts[i]
		mayServe := s.Leader != 0 && !s.Learner && !corrupt
		f.EtcdLocal, f.EtcdRejectsClient = true, false
		f.EtcdHealth = mayServe && c.Health(ctx) == nil
		f.EtcdTimedOut = mayServe && !f.EtcdHealth && ctx.Err() != nil
	})
	for i, id := range ids {
		ob.Facts[id] = facts[i]
	}
}
