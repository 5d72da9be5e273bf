package etcdadmin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// Alarm is an etcd alarm and the member that raised it.
type Alarm struct {
	Host   model.HostID `json:"host"` // "" if it is no longer a member
	Member string       `json:"member"`
	Kind   string       `json:"kind"` // NOSPACE | CORRUPT
	raised etcd.Alarm
}

// Alarms returns the active alarms, using a linearizable read.
func (g *Guard) Alarms(ctx context.Context) ([]Alarm, error) {
	c, err := g.anyVoter(ctx)
	if err != nil {
		return nil, err
	}
	raised, err := c.Alarms(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w; quorate etcd status works without quorum", err)
	}
	out := []Alarm{}
	for _, a := range raised {
		one := Alarm{Member: fmt.Sprintf("%x", a.Member), Kind: a.Kind, raised: a}
		for id, m := range g.Seen.Etcd.Members {
			if m.ID == a.Member {
				one.Host = id
			}
		}
		out = append(out, one)
	}
	return out, nil
}

// anyVoter returns a client for a responsive voter, preferably one with quorum.
func (g *Guard) anyVoter(ctx context.Context) (*etcd.Client, error) {
	if err := g.requireIdentity(); err != nil {
		return nil, err
	}
	all, down := g.voters()
	up := slices.DeleteFunc(slices.Clone(all), func(id model.HostID) bool { return slices.Contains(down, id) })
	for _, id := range append(up, down...) {
		if f := g.Seen.Facts[id]; f.Err == nil && f.EtcdLocal {
			return g.client(ctx, id)
		}
	}
	return nil, fmt.Errorf("no etcd member responded%s", g.queryFailures())
}

// MayDisarm returns an error if an alarm would be raised again at once, as NOSPACE is by the first write while a database is at its
// quota. Otherwise, it returns the warnings to show before confirmation.
func MayDisarm(alarms []Alarm, seen observe.EtcdView) (notes []string, err error) {
	space := false
	byHost := func(a, b Alarm) int { return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Member, b.Member)) }
	for _, a := range slices.SortedFunc(slices.Values(alarms), byHost) {
		switch a.Kind {
		case etcd.NoSpace:
			space = true
		case etcd.Corrupt:
			notes = append(notes,
				fmt.Sprintf("CORRUPT means that the data on %s differs from that of the other members. Disarming does not repair it: "+
					"replace that member first, or clients may read wrong data", cmp.Or(string(a.Host), "member "+a.Member)))
		}
	}
	if !space {
		return notes, nil
	}
	for _, id := range slices.Sorted(maps.Keys(seen.Members)) {
		m := seen.Members[id]
		st, queried := seen.Status[id]
		switch {
		case !queried || st.Quota == 0:
			notes = append(notes, fmt.Sprintf("the size or quota of the database on %s (%s) is unknown: if it is still at its quota, the next "+
				"write raises NOSPACE again", id, m.HexID()))
		case st.DBSizeInUse >= st.Quota:
			return nil, refused(fmt.Sprintf("the database on %s has %s in use and a quota of %s, so the next write would raise NOSPACE again", id,
				mib(st.DBSizeInUse), mib(st.Quota)),
				"delete data that you do not need (deletes still work), run quorate etcd defrag --compact, then disarm")
		case st.DBSize >= st.Quota:
			return nil, refused(fmt.Sprintf("the database on %s takes %s (%s in use) and has a quota of %s, so the next write would raise "+
				"NOSPACE again", id, mib(st.DBSize), mib(st.DBSizeInUse), mib(st.Quota)),
				"run quorate etcd defrag, then disarm")
		}
	}
	return notes, nil
}

// Disarm clears the given alarms.
func (g *Guard) Disarm(ctx context.Context, alarms []Alarm) error {
	c, err := g.anyVoter(ctx)
	if err != nil {
		return err
	}
	for _, a := range alarms {
		if err := g.step(a.Host, "disarm", "disarm "+a.Kind, func() error { return c.Disarm(ctx, a.raised) }); err != nil {
			return err
		}
	}
	return nil
}
