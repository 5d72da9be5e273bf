package collect

import (
	"context"
	"maps"
	"sync"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// queryUnmanagedEtcd queries the health of the members of an unmanaged etcd. The probe cannot: they may require a client certificate, which
// their hosts do not have.
func (o *Observer) queryUnmanagedEtcd(ctx context.Context, out *observe.Observation, shared *pki.Shared) {
	ids := lists.Where(out.Goal.Queried, func(id model.HostID) bool {
		f, seen := out.Facts[id]
		return seen && f.Err == nil && o.Hosts[id] != nil
	})
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	var mu sync.Mutex
	host.Each(ids, func(_ int, id model.HostID) {
		local, agreed := false, false
		if shared != nil {
			local, agreed = o.serves(ctx, o.Hosts[id], shared)
		}
		mu.Lock()
		defer mu.Unlock()
		f := out.Facts[id]
		f.EtcdDamage, f.MemberName, f.DataElsewhere = "", "", false
		f.Data, f.Bootstrapped, f.EtcdDataLost = true, true, false // quorate does not know where its data is
		f.EtcdLocal, f.EtcdHealth = local, agreed
		services := map[model.Component]service.State{}
		maps.Copy(services, f.Services)
		s := services[model.Etcd]
		s.Installed, s.Up, s.Word = true, local, "silent" // it may be a unit or a container
		if local {
			s.Word = "active"
		}
		services[model.Etcd], f.Services = s, services
		out.Facts[id] = f
	})
}

// serves reports whether a member responds, and whether it has quorum.
func (o *Observer) serves(ctx context.Context, h host.Host, shared *pki.Shared) (local, agreed bool) {
	c, err := o.Etcd(ctx, h, shared)
	if err != nil {
		return false, false
	}
	if _, err := c.MembersLocal(ctx); err != nil {
		return false, false
	}
	_, err = c.Members(ctx)
	return true, err == nil
}
