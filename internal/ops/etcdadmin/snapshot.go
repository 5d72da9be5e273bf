package etcdadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"time"

	"quorate.dev/quorate/internal/backup/snapfile"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// Source returns the host to take a snapshot from: the named one, or the leader. Without quorum a host must be named, because its
// data may be stale.
func (g *Guard) Source(named model.HostID) (model.HostID, error) {
	if err := g.requireIdentity(); err != nil {
		return "", err
	}
	if named == "" {
		at := g.Seen.Etcd.Leader()
		switch {
		case at == "":
			return "", refused("etcd currently has no leader, so it is unknown which member has the newest data",
				"run quorate etcd status, then choose a member with --host")
		case g.Hosts[at] == nil || !g.Seen.Have.Hosts[at].Up():
			return "", refused(fmt.Sprintf("%s, the host of the etcd leader, is unreachable", at), "choose another member with --host")
		case g.corrupt(at):
			return "", refused(fmt.Sprintf("the data of the etcd leader on %s differs from that of the other members (CORRUPT alarm)", at),
				"choose another member with --host")
		}
		return at, nil
	}
	m, listed := g.Seen.Etcd.Members[named]
	switch {
	case !listed:
		return "", refused(fmt.Sprintf("%s has no etcd member", named), "run quorate etcd members to list them")
	case m.Learner:
		return "", refused(fmt.Sprintf("the member on %s is a learner and may be far behind", named), "take the snapshot from a voting member")
	case g.Seen.Facts[named].Err != nil:
		return "", g.Seen.Facts[named].Err
	case g.Seen.Facts[named].EtcdRejectsClient:
		return "", refused(fmt.Sprintf("etcd on %s could not be queried with the API server's client certificate", named),
			"run quorate doctor for details, or choose another member")
	case !g.Seen.Facts[named].EtcdLocal:
		return "", refused(fmt.Sprintf("etcd on %s is not responding", named), "run quorate etcd status for details, or choose another member")
	}
	switch {
	case g.corrupt(named):
		g.Say("%s: its data differs from that of the other members (CORRUPT alarm)", named)
	case !g.healthy(named):
		g.Say("%s: this member could not confirm a quorum, so other members may have newer data", named)
	}
	return named, nil
}

// Leader returns a client for the etcd leader. [Guard.Close] closes it.
func (g *Guard) Leader(ctx context.Context) (*etcd.Client, error) {
	at, err := g.Source("")
	if err != nil {
		return nil, err
	}
	return g.client(ctx, at)
}

// corrupt reports whether a host's member has the CORRUPT alarm.
func (g *Guard) corrupt(id model.HostID) bool {
	is := etcd.Alarm{Member: g.Seen.Etcd.Members[id].ID, Kind: etcd.Corrupt}
	for _, st := range g.Seen.Etcd.Status {
		if slices.Contains(st.Alarms, is) {
			return true
		}
	}
	return false
}

// SaveThere saves a snapshot on the member's own host. With keys, it also saves the keys that are needed to restore it elsewhere.
func (g *Guard) SaveThere(ctx context.Context, at model.HostID, keys bool) (s etcd.Snapshot, err error) {
	h, _ := g.Seen.Goal.File.Host(string(at))
	if keys && !h.Has(spec.RoleControlPlane) {
		return s, refused(fmt.Sprintf("%s is not a control plane node, so the cluster's keys must not be stored there", at),
			"save it on this machine with --to FILE")
	}
	if why := feature.SnapshotOnHost.HostRefusal(g.Seen.Goal.Host(at).Origin, at); why != "" {
		return s, refused(why, "save it on this machine with --to FILE")
	}
	err = g.step(at, "snapshot", "save an etcd snapshot", func() error {
		if s, err = etcd.SaveSnapshot(ctx, g.Hosts[at], g.Seen.Goal.LayoutOn(at)); err == nil {
			g.Say("%s: snapshot %s (%s)", at, s.Path, s)
		}
		return err
	})
	if err != nil || !keys {
		return s, err
	}
	err = g.saveKeys(ctx, at, func(text []byte) error {
		_, err := g.Hosts[at].WriteFiles(ctx, []host.File{{Path: s.Path + etcd.KeysSuffix, Content: text, Mode: 0o600, Secret: true}})
		return err
	})
	s.WithKeys = err == nil
	return s, err
}

// ReportV2 names the data of an adopted etcd that its snapshots omit.
func (g *Guard) ReportV2(ctx context.Context, at model.HostID) {
	if of := g.Seen.Have.Origins; !of.Adopted() || of.EtcdUnmanaged() {
		return
	}

	switch data, err := etcd.V2Data(ctx, g.Hosts[at], g.Seen.Goal.LayoutOn(at)); {
	case err != nil:
		g.Say("warning: %v", err)
	case data != "":
		g.Say("not in the snapshot: %s; %s", data, etcd.V2Advice)
	}
}

// saveKeys archives the cluster's keys and configuration files, and calls write to store them next to a snapshot.
func (g *Guard) saveKeys(ctx context.Context, at model.HostID, write func(text []byte) error) error {
	return g.step(at, "snapshot-keys", "save the cluster's keys next to the snapshot", func() error {
		b, err := g.Bundle(ctx)
		if err != nil {
			return err
		}
		text, err := b.Tar(time.Now())
		if err != nil {
			return err
		}
		for _, what := range b.Missing {
			g.Say("not saved, but needed for a restore onto new machines: %s", what)
		}
		return write(text)
	})
}

// SaveHere streams a snapshot through SSH into a local file. The file appears only once it is complete and verified, and never
// replaces another.
func (g *Guard) SaveHere(ctx context.Context, at model.HostID, file string, keys bool) (s etcd.Snapshot, err error) {
	for _, f := range []string{file, file + etcd.KeysSuffix} {
		if err := etcd.Unused(f); err != nil {
			return s, err
		}
	}
	err = g.step(at, "snapshot", "download an etcd snapshot", func() error {
		s, err = g.stream(ctx, at, file)
		return err
	})
	if err != nil || !keys {
		return s, err
	}
	err = g.saveKeys(ctx, at, func(text []byte) error {
		return etcd.WriteNew(file+etcd.KeysSuffix, func(f *os.File) error { _, err := f.Write(text); return err })
	})
	if s.WithKeys = err == nil; s.WithKeys {
		g.Say("saved the cluster's keys in %s", file+etcd.KeysSuffix)
	}
	return s, err
}

func (g *Guard) stream(ctx context.Context, at model.HostID, file string) (s etcd.Snapshot, err error) {
	c, err := g.client(ctx, at)
	if err != nil {
		return s, err
	}
	s, err = streamUnlessSlow(ctx, c, file, g.canSpool(at))
	if errors.Is(err, errSlowLink) {
		s, err = g.spool(ctx, c, at, file)
	}
	if err != nil {
		return s, err
	}
	s.Host = string(at)
	g.Say("saved snapshot %s of the member on %s (%s, revision %d)", file, at, mib(s.Size), s.Revision)
	return s, nil
}

// Listed holds one host's snapshots, or why they could not be listed.
type Listed struct {
	Host      model.HostID    `json:"host"`
	Err       string          `json:"error,omitempty"`
	Snapshots []etcd.Snapshot `json:"snapshots"`
}

// Snapshots lists the snapshots on every current or former etcd host. If read is set, it also verifies each by reading it in full.
func (g *Guard) Snapshots(ctx context.Context, read bool) []Listed {
	var ids []model.HostID
	for id, f := range g.Seen.Facts {
		if g.Hosts[id] != nil && g.Seen.Goal.Host(id).Origin != model.Elsewhere && (g.Seen.Have.IsCritical(id) || f.Bootstrapped || f.Data) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	out := make([]Listed, len(ids))
	host.Each(ids, func(i int, id model.HostID) {
		out[i] = Listed{Host: id, Snapshots: []etcd.Snapshot{}}
		all, err := []etcd.Snapshot(nil), g.Seen.Facts[id].Err
		if err == nil {
			all, err = etcd.Snapshots(ctx, g.Hosts[id], g.Seen.Goal.LayoutOn(id), read)
		}
		if keep, at := g.Seen.Goal.File.Spec.Keep, g.Seen.Goal.Layout; err == nil && keep != nil &&
			cmp.Or(keep.Snapshots.Folder, at.Own.Snapshots) != at.Own.Snapshots {
			var more []etcd.Snapshot
			more, err = etcd.SnapshotsIn(ctx, g.Hosts[id], at, keep.Snapshots.Folder, read)
			all = append(all, more...)
		}
		if err != nil {
			out[i].Err = host.Reason(err, string(id))
		}
		out[i].Snapshots = append(out[i].Snapshots, all...)
	})
	return out
}

// Replacement returns the newest intact snapshot to use instead of a damaged one, or nil if there is none. For a local file it looks in
// the same directory first, and then on the hosts. g may be nil if there is no cluster.
func (g *Guard) Replacement(ctx context.Context, damaged *snapfile.File) *snapfile.File {
	if damaged.Host == "" {
		if f := snapfile.Beside(ctx, damaged.Path); f != nil || g == nil {
			return f
		}
	}
	var all []etcd.Snapshot
	for _, l := range g.Snapshots(ctx, false) {
		all = append(all, l.Snapshots...)
	}
	if h := g.Hosts[model.HostID(damaged.Host)]; h != nil {
		beside, _ := etcd.SnapshotsIn(ctx, h, g.Seen.Goal.Layout, path.Dir(damaged.Path), false) // it is only a suggestion
		all = append(all, lists.Where(beside, func(s etcd.Snapshot) bool { return !slices.Contains(all, s) })...)
	}
	all = lists.Where(all, func(s etcd.Snapshot) bool { return s.Host != damaged.Host || s.Path != damaged.Path })
	return snapfile.NewestIntact(ctx, all, func(s etcd.Snapshot) (*snapfile.File, error) {
		checked, err := etcd.CheckSnapshot(ctx, g.Hosts[model.HostID(s.Host)], g.Seen.Goal.Layout, s.Path)
		return &snapfile.File{Snapshot: checked}, err
	})
}
