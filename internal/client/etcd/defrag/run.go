package defrag

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/etcd/drain"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/disk"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/wait"
)

// settleTimeout is how long a member may take to serve again, or to give up leadership.
const settleTimeout = time.Minute

// Job defragments the member on one host.
type Job struct {
	Members   Members
	Host      string
	Consent   Consent
	Disk      disk.Space       // of the member's data directory
	Balancers []drain.Balancer // those that route to the member
	Say       func(format string, args ...any)
}

// Result gives the size of a database in bytes, and for how long its member did not respond.
type Result struct {
	Host   model.HostID    `json:"host"`
	Before int64           `json:"beforeBytes"`
	After  int64           `json:"afterBytes"`
	Took   seconds.Seconds `json:"tookSeconds"`
}

// Run checks the current state of the cluster, defragments the member, and waits until all voters that were healthy serve again.
// The result is set once the member is defragmented, even if that wait fails.
func (j Job) Run(ctx context.Context) (*Result, error) {
	all := j.Members.Poll(ctx)
	if err := all.Allow(j.Host, j.Consent); err != nil {
		return nil, err
	}
	m, _ := lists.Find(all, func(m Member) bool { return m.Host == j.Host })
	for _, warning := range all.warnings(j.Host) {
		j.Say("warning: %s", warning)
	}
	spare := int64(etcd.SpareDisk)
	if j.Consent.Manual {
		spare = etcd.MinSpareDisk
	}
	// etcd writes the new database next to the old one.
	if err := j.Disk.Require(cmp.Or(m.Status.DBSizeInUse, m.Status.DBSize)*11/10 + spare); err != nil {
		return nil, fmt.Errorf("%s: %w to defragment; free up space first", j.Host, err)
	}
	others := lists.Where(all, func(o Member) bool { return o.ID != m.ID && all.trouble(o) == "" })
	if err := j.stepDown(ctx, m, others); err != nil {
		return nil, fmt.Errorf("transfer leadership before %s is defragmented: %w", j.Host, err)
	}
	if len(others) == 0 {
		j.Balancers = nil // there is no other member to route to
	}
	r, err := j.defragment(ctx, m)
	if err != nil {
		return nil, err
	}
	for _, o := range append(others, m) {
		if err := settled(ctx, o.Client.Health); err != nil {
			return r, fmt.Errorf("%s was defragmented, but the member on %s is not serving now: %w", j.Host, o.Host, err)
		}
	}
	return r, nil
}

func (j Job) defragment(ctx context.Context, m Member) (*Result, error) {
	restore, err := drain.Member(ctx, j.Host, j.Balancers, time.Minute+etcd.TimeFor(m.Status.DBSize), j.Say)
	defer restore()
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}
	begun := time.Now()
	if err := m.Client.Defragment(ctx); err != nil && ctx.Err() != nil {
		return nil, fmt.Errorf("%s continues to defragment on its own: %w", j.Host, err)
	} else if err != nil {
		return nil, err
	}
	took := seconds.Seconds(time.Since(begun))
	after, err := m.Client.Status(ctx)
	return &Result{model.HostID(j.Host), m.Status.DBSize, after.DBSize, took}, err
}

// stepDown transfers leadership to another healthy voter, if m is the leader and there is one.
func (j Job) stepDown(ctx context.Context, m Member, others []Member) (err error) {
	if !m.Status.IsLeader() {
		return nil
	}
	for _, to := range others {
		if err = drain.Paused(ctx, j.Balancers, j.Say, func() error { return m.Client.MoveLeader(ctx, to.ID) }); err != nil {
			continue
		}
		j.Say("%s: transferred leadership to %s", m.Host, to.Host)
		return settled(ctx, func(ctx context.Context) error {
			st, err := m.Client.Status(ctx)
			if err == nil && (st.Leader == 0 || st.IsLeader()) {
				err = fmt.Errorf("%s does not follow a new leader yet", m.Host)
			}
			return err
		})
	}
	return err
}

// settled retries a check until it passes or times out.
func settled(ctx context.Context, check func(context.Context) error) error {
	return wait.Until(ctx, settleTimeout, func(ctx context.Context) error {
		ctx, cancel := limits.With(ctx, limits.Query)
		defer cancel()
		return check(ctx)
	})
}
