package collect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
)

// queryUnlisted queries the status of members on hosts that quorate does not log in to, through a host whose own member responds. They
// count toward quorum like any other.
func (o *Observer) queryUnlisted(ctx context.Context, v *observe.EtcdView, ob *observe.Observation, through host.Host, shared *pki.Shared) {
	ctx, cancel := limits.With(ctx, limits.Hurried+slownessOf(ob, model.HostID(through.Name())))
	defer cancel()
	var mu sync.Mutex
	var ids []model.HostID
	for id, m := range v.Members {
		if _, seen := ob.Facts[id]; !seen && len(m.ClientURLs) > 0 {
			ids = append(ids, id)
		}
	}
	host.Each(ids, func(_ int, id model.HostID) {
		u, err := url.Parse(v.Members[id].ClientURLs[0])
		if err != nil || u.Host == "" {
			return
		}
		c, err := o.etcdAt(ctx, through, u.Host, shared)
		if err != nil {
			return
		}
		if s, err := c.Status(ctx); err == nil {
			mu.Lock()
			defer mu.Unlock()
			v.Status[id] = s
		}
	})
}

// queryEtcd gets the status of each running member, and the member list from one that has quorum, or else from any.
func (o *Observer) queryEtcd(ctx context.Context, ob *observe.Observation, shared *pki.Shared, hurry bool) observe.EtcdView {
	v := observe.EtcdView{Members: map[model.HostID]etcd.Member{}, Status: map[model.HostID]etcd.Status{}, Learners: map[model.HostID]bool{},
		Fresh: true}
	var query []model.HostID
	for _, id := range ob.IDs() {
		f := ob.Facts[id]
		if f.Err == nil && (f.Data || f.Bootstrapped) {
			v.Fresh = false
		}
		if f.Err == nil && (f.EtcdHealth || f.EtcdLocal) && !ob.Pending[id] {
			query = append(query, id)
		}
	}
	if len(query) == 0 {
		v.Err = ob.Nobody("etcd member", func(h *goal.Host) bool { return h.Node.Etcd })
		return v
	}
	if shared == nil {
		v.Err = errors.New("etcd cannot be queried because no reachable control plane node has the etcd CA")
		return v
	}
	slowness := slownessOf(ob, query...)
	ctx, cancel := limits.With(ctx, limits.Queries+2*slowness)
	defer cancel()
	limit := limits.Query
	if hurry { // a member that has just started can accept connections for up to 7 s before it serves them
		limit = limits.Hurried
	}
	o.statuses(ctx, &v, query, shared, limit+slowness)
	// Prefer members that have quorum, and among them those that returned a status. An old learner passes the health check too.
	rank := func(id model.HostID) int {
		st, serves := v.Status[id]
		return 2*model.Ordinal(!ob.Facts[id].EtcdHealth || st.Learner) + model.Ordinal(!serves)
	}
	slices.SortStableFunc(query, func(a, b model.HostID) int { return rank(a) - rank(b) })
	for _, id := range query {
		c, err := o.Etcd(ctx, o.Hosts[id], shared)
		if err != nil {
			v.Err = err
			continue
		}
		agreed := ob.Facts[id].EtcdHealth
		list := c.MembersLocal
		if agreed {
			list = c.Members
		}
		one, cancel := limits.With(ctx, limits.Query+slowness)
		members, err := list(one)
		cancel()
		if err != nil {
			v.Err = fmt.Errorf("list etcd members through %s: %w", id, limits.WithHint(err))
			continue
		}
		v.Err, v.Agreed = nil, agreed
		for _, m := range members {
			at := ob.HostOfMember(m)
			v.Members[at], v.Learners[at] = m, m.Learner
		}
		o.queryUnlisted(ctx, &v, ob, o.Hosts[id], shared)
		break
	}
	return v
}

// quickProbe is how long a probe may take without showing that its host is slow or far away.
const quickProbe = 500 * time.Millisecond

// slownessOf returns the extra time for queries through some hosts, going by how long their probes have taken.
func slownessOf(ob *observe.Observation, ids ...model.HostID) (extra time.Duration) {
	for _, id := range ids {
		if f := ob.Facts[id]; f.Err == nil {
			extra = max(extra, f.Took-quickProbe)
		}
	}
	return extra
}

// statuses queries each member's status, and records a conflict if their cluster IDs differ.
func (o *Observer) statuses(ctx context.Context, v *observe.EtcdView, query []model.HostID, shared *pki.Shared, limit time.Duration) {
	ctx, cancel := limits.With(ctx, limit)
	defer cancel()
	var mu sync.Mutex
	host.Each(query, func(_ int, id model.HostID) {
		c, err := o.Etcd(ctx, o.Hosts[id], shared)
		if err != nil {
			return
		}
		if s, err := c.Status(ctx); err == nil {
			mu.Lock()
			defer mu.Unlock()
			v.Status[id] = s
		}
	})
	var of []string
	clusters := map[uint64]bool{}
	for _, id := range slices.Sorted(maps.Keys(v.Status)) {
		clusters[v.Status[id].ClusterID] = true
		of = append(of, fmt.Sprintf("%s (%x)", id, v.Status[id].ClusterID))
	}
	if len(clusters) > 1 {
		v.Conflict = model.Problemf("the etcd members on these hosts belong to different clusters: %s", strings.Join(of, ", ")).
			WithFix("nothing will be changed until it is clear which cluster is meant")
	}
}
