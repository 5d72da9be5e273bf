package defrag

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// maxLag is how many Raft entries a member may be behind and still count as caught up.
const maxLag = 1000

// Member is an etcd member with its last known status.
type Member struct {
	etcd.Member
	Host   string       // the name of its host
	Client *etcd.Client // nil if Err is set
	Status etcd.Status
	Err    error // why it cannot be relied on, worded to follow the host's name: "could not be queried"
}

// Members are all members of a cluster, including learners.
type Members []Member

// Poll returns a copy in which the status of each member is current.
func (all Members) Poll(ctx context.Context) Members {
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	all = slices.Clone(all)
	host.Each(all, func(i int, m Member) {
		if m.Err != nil {
			return
		}
		var err error
		if all[i].Status, err = m.Client.Status(ctx); err != nil {
			all[i].Err = fmt.Errorf("could not be queried (%w)", err)
		}
	})
	return all
}

// Lag returns how many entries m has yet to apply, compared with the member that is furthest ahead.
func (all Members) Lag(m Member) (n int64) {
	for _, other := range all {
		n = max(n, int64(other.Status.Index)-int64(m.Status.Applied))
	}
	return n
}

// trouble returns why a member does not count as a healthy voter, or "".
func (all Members) trouble(m Member) string {
	switch {
	case m.Learner || !m.Started():
		return m.Host + " is still joining etcd"
	case m.Err != nil:
		return m.Host + " " + m.Err.Error()
	case m.Status.Leader == 0:
		return m.Host + " has no etcd leader"
	case all.Lag(m) > maxLag:
		return fmt.Sprintf("%s is %d entries behind", m.Host, all.Lag(m))
	}
	return ""
}

// catchingUp reports whether a member's only trouble is that it is a learner or lags.
func (m Member) catchingUp() bool {
	return m.Learner || m.Started() && m.Err == nil && m.Status.Leader != 0
}

// warnings returns the conditions that would stop the timer from defragmenting a member, but not an operator.
func (all Members) warnings(name string) (out []string) {
	voters := 0
	for _, m := range all {
		if why := all.trouble(m); why != "" && m.catchingUp() {
			out = append(out, why)
		}
		voters += model.Ordinal(!m.Learner)
	}
	if voters == 2 {
		out = append(out, "etcd has only two voters, so requests may stall while "+name+" is defragmented")
	}
	return out
}

// Consent is what an operator has explicitly allowed. The timer has none.
type Consent struct {
	Manual bool // an operator runs the command: two voters are enough, and members may be joining or lagging
	Named  bool // this one member was requested: others may be unhealthy if a quorum remains without it
	Outage bool // the only voter may be paused
}

// Allow returns an etcd.RefusedError unless the cluster can do without the member on a host, which does not respond while it is
// defragmented.
func (all Members) Allow(name string, consent Consent) error {
	target, listed := lists.Find(all, func(m Member) bool { return m.Host == name })
	switch {
	case !listed:
		return etcd.RefusedError{Why: name + " has no etcd member", Next: "run quorate etcd members to list them"}
	case target.Learner:
		return etcd.RefusedError{Why: "the member on " + name + " is a learner, which etcd does not defragment",
			Next: "run quorate apply to promote it"}
	case target.Err != nil && consent.Named:
		return etcd.RefusedError{Why: all.trouble(target), Next: "run quorate etcd status for details"}
	}
	var troubles []string
	voters, others := 0, 0
	for _, m := range all {
		if why := all.trouble(m); why != "" && !(consent.Manual && m.catchingUp()) {
			troubles = append(troubles, why)
		} else if m.Host != name && !m.Learner {
			others++
		}
		voters += model.Ordinal(!m.Learner)
	}
	why, spare := strings.Join(troubles, ", "), others > voters/2
	switch {
	case why != "" && !consent.Named:
		return etcd.RefusedError{Why: why + ", so no other member may be paused for defragmentation",
			Next: "fix that first, or name one member with --host, which is allowed if the others have quorum without it"}
	case spare:
	case others < voters-1:
		return etcd.RefusedError{Why: why + ", so etcd could lose quorum while " + name + " is defragmented", Next: "fix that first"}
	case consent.Manual && voters == 2:
	case !consent.Outage:
		return etcd.RefusedError{Next: "to proceed, pass --accept-outage",
			Why: fmt.Sprintf("etcd cannot do without %s: requests may stall while "+
				"it is defragmented, for about a second per 100 MiB (it has %d MiB)", name, target.Status.DBSize>>20)}
	}
	return nil
}
