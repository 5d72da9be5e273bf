package doctor

import (
	"context"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	usageTime    = 20 * time.Second
	mostPrefixes = 5
	largestQuota = 8 << 30 // that etcd recommends
)

// etcdUsage is what takes the space in a full etcd.
type etcdUsage struct {
	prefixes []etcd.Usage // largest first
	complete bool
}

// MeasureEtcd finds out what takes the space in etcd, if it is full.
func (s *Seen) MeasureEtcd(ctx context.Context, connect func(context.Context, *observe.Observation, model.HostID) (*etcd.Client, error)) {
	if !s.Etcd.Raised(etcd.NoSpace) {
		return
	}
	id, _ := lists.Find(append(s.LoggedIn(), s.IDs()...), func(id model.HostID) bool { return s.Etcd.Status[id].DBSize > 0 })
	c, err := connect(ctx, s.Observation, id)
	if err == nil {
		s.usage.prefixes, err = c.Usage(ctx, usageTime)
	}
	if s.usage.complete = err == nil; err != nil {
		s.unknown = append(s.unknown, "not all of etcd's data could be measured: "+err.Error())
	}
}

func (s *Seen) alarms(found say) {
	if s.Etcd.Raised(etcd.Corrupt) {
		found("", "run `quorate etcd alarm list`, and replace the member that it names before you disarm the alarm",
			"etcd has raised the CORRUPT alarm and rejects writes")
	}
	if !s.Etcd.Raised(etcd.NoSpace) {
		return
	}
	var largest etcd.Status
	for _, st := range s.Etcd.Status {
		if st.DBSize >= largest.DBSize {
			largest = st
		}
	}
	size := mebibytes(largest.DBSize)
	if largest.Quota > 0 {
		size += " and has a quota of " + mebibytes(largest.Quota)
	}
	found("", s.makeRoom(largest), "etcd has raised the NOSPACE alarm and rejects writes: its database takes %s%s", size, s.usage)
}

// makeRoom returns the fix for a full database. It has no command that deletes objects, because only their owner knows which are needed.
func (s *Seen) makeRoom(st etcd.Status) string {
	outage := ""
	if len(s.Etcd.Members) == 1 {
		outage = " --accept-outage"
	}
	const disarm = "`quorate etcd alarm disarm`"
	compact := "run `quorate etcd defrag --compact" + outage + "`, then " + disarm
	remove := "delete objects that you do not need (a namespace cannot be deleted until writes work), " + compact
	apply := "`quorate apply`"
	if outage != "" {
		apply = "`quorate apply --accept-outage`"
	}
	quota := 2 * max(st.DBSize, st.Quota)
	switch w, origins := s.Have.Writes, s.Have.Origins; {
	case w.CanDisarm && w.AwaitQuota.IsEmpty():
		return "run " + disarm
	case w.CanDisarm:
		return "run " + apply + ", which disarms the alarm once etcd has the quota in the cluster file"
	case s.usage.complete && s.usage.total() < st.DBSize/2: // the rest is history and free pages
		return compact
	case origins.Cloned(model.Etcd) || origins.EtcdUnmanaged():
		return remove + "; or raise --quota-backend-bytes on each member, restart them one at a time, and run " + disarm
	case st.DBSize > largestQuota*3/4:
		return remove
	}
	return fmt.Sprintf("set quota-backend-bytes: \"%d\" in spec.components.etcd.extraArgs, and run %s; or %s",
		min(quota, largestQuota), apply, remove)
}

func (u etcdUsage) total() (bytes int64) {
	for _, p := range u.prefixes {
		bytes += p.Bytes
	}
	return bytes
}

// String continues a sentence about the database's size.
func (u etcdUsage) String() string {
	if len(u.prefixes) == 0 {
		return ""
	}
	largest := lists.Map(u.prefixes[:min(len(u.prefixes), mostPrefixes)], func(p etcd.Usage) string {
		name, namespace := p.Resource()
		if name == "" {
			name = fmt.Sprintf("keys under %q", p.Prefix)
		} else if namespace != "" {
			name += " in " + namespace
		}
		return fmt.Sprintf("%s (%d, %s)", name, p.Keys, mebibytes(p.Bytes))
	})
	what := "current objects"
	if !u.complete {
		what = "the objects that could be measured"
	}
	return fmt.Sprintf("; %s take about %s, led by %s", what, mebibytes(u.total()), strings.Join(largest, ", "))
}

func mebibytes(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }
