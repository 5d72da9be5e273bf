package etcdadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/etcd/defrag"
	"quorate.dev/quorate/internal/client/etcd/drain"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/disk"
)

// members returns etcd's members as they were observed, ordered by host.
func (g *Guard) members() (all defrag.Members) {
	for _, id := range slices.Sorted(maps.Keys(g.Seen.Etcd.Members)) {
		m := defrag.Member{Member: g.Seen.Etcd.Members[id], Host: string(id), Status: g.Seen.Etcd.Status[id]}
		m.Status.Index = 0 // hosts are observed at different times, so only defrag.Job can compare their progress
		if g.Seen.Facts[id].Err != nil {
			m.Err = errors.New("could not be queried")
		} else if !g.healthy(id) && !m.Learner {
			m.Err = errors.New("has an etcd member that is not serving")
		}
		all = append(all, m)
	}
	return all
}

// Order returns the hosts to defragment, with the leader last, or an error if defragmenting is refused. If only is set, it returns just
// that host.
func (g *Guard) Order(only model.HostID, outage bool) ([]model.HostID, error) {
	if err := g.requireIdentity(); err != nil {
		return nil, err
	}
	if !g.Seen.Have.Quorum("") || !g.Seen.Etcd.Agreed {
		return nil, refused(g.Seen.Have.NoQuorum(), "run quorate etcd status for details")
	}
	order, _ := g.voters()
	if only != "" {
		order = []model.HostID{only}
	}
	for _, id := range order {
		if err := g.members().Allow(string(id), defrag.Consent{Manual: true, Named: only != "", Outage: outage}); err != nil {
			return nil, err
		}
	}
	lead := g.Seen.Etcd.Leader()
	slices.SortStableFunc(order, func(a, b model.HostID) int { return model.Ordinal(a == lead) - model.Ordinal(b == lead) })
	return order, nil
}

// Defrag defragments members one at a time, in Order. With compact it first discards etcd's history.
func (g *Guard) Defrag(ctx context.Context, only model.HostID, outage, compact bool) (done []defrag.Result, err error) {
	order, err := g.Order(only, outage)
	if err == nil && compact {
		err = g.compact(ctx)
	}
	if err != nil {
		return nil, err
	}
	job := defrag.Job{Members: g.members(), Consent: defrag.Consent{Manual: true, Named: only != "", Outage: outage}, Say: g.Say}
	for i, m := range job.Members {
		if m.Err != nil {
			continue
		}
		if job.Members[i].Client, err = g.client(ctx, model.HostID(m.Host)); err != nil {
			job.Members[i].Err = fmt.Errorf("could not be queried (%w)", err)
		}
	}
	for _, id := range order {
		if err := g.step(id, "defrag", "defragment etcd", func() (err error) {
			job.Host = string(id)
			job.Balancers = drain.Balancers(g.Seen.Have, id, g.Seen.Goal.Layout, func(id model.HostID) host.Host { return g.Hosts[id] })
			if job.Disk, err = g.space(ctx, id); err != nil {
				return err
			}
			defer etcd.Defragmenting(g.Hosts[id], g.Seen.Goal.LayoutOn(id).Etcd, g.Seen.Etcd.Status[id].DBSizeInUse).Follow(ctx)()
			r, err := job.Run(ctx)
			if r != nil {
				done = append(done, *r)
				g.Say("%s: %s before, %s after, in %s", id, mib(r.Before), mib(r.After), r.Took.Duration().Round(10*time.Millisecond))
			}
			if len(done) > 0 && errors.As(err, new(Refused)) { // a refusal would claim that nothing was changed
				return errors.New(err.Error())
			}
			return err
		}); err != nil {
			return done, err
		}
	}
	return done, nil
}

// compact discards the history before the current revision. The API server does that every five minutes, but not while NOSPACE
// is raised. Watches that are further behind must restart.
func (g *Guard) compact(ctx context.Context) error {
	c, err := g.anyVoter(ctx)
	if err != nil {
		return err
	}
	at := g.Seen.Etcd.Leader()
	return g.step(at, "compact", "compact etcd's history", func() error {
		rev, err := c.Compact(ctx)
		if err == nil {
			g.Say("compacted history before revision %d", rev)
		}
		return err
	})
}

// space returns the space on the file system that holds a member's database.
func (g *Guard) space(ctx context.Context, id model.HostID) (disk.Space, error) {
	output, err := host.Output(ctx, g.Hosts[id], host.Script{What: "measure free space", Text: `stat -f -c "$1" -- "$2"`,
		Args: []string{disk.StatFormat, g.Seen.Goal.LayoutOn(id).Etcd.Member() + "/snap"}})
	if all := disk.Parse(output); err == nil && len(all) == 1 {
		return all[0], nil
	}
	return disk.Space{}, cmp.Or(err, fmt.Errorf("%s: unexpected output from stat: %q", id, output))
}
