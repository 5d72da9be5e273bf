package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/ops/recovery"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/localfile"
)

// Request says what to fetch.
type Request struct {
	At history.Point
	// Keys and Snapshot name the archives to use, if the operator overrules the choice.
	Keys, Snapshot string
	// Replay adds the changes up to At to that snapshot. Otherwise it is taken as it is.
	Replay bool
	// KeysOnly leaves out the snapshot.
	KeysOnly bool
	// SkipInvalid accepts an older backup if a newer one cannot be used.
	SkipInvalid bool
}

// Fetched is a backup that was decrypted and verified.
type Fetched struct {
	Cluster  string           `json:"cluster"`
	CA       string           `json:"caCertHash"`
	Keys     string           `json:"keys"` // the name of the archive, as is Base
	Base     string           `json:"base,omitempty"`
	Revision int64            `json:"revision,omitempty"`
	Time     time.Time        `json:"time,omitzero"`
	Versions archive.Versions `json:"versions"`
	Missing  []string         `json:"missing,omitempty"`
	Warnings []string         `json:"warnings,omitempty"`
	// Snapshot is the path of the file, which has the keys beside it. ClusterFile is set by Export.
	Snapshot    string `json:"snapshot,omitempty"`
	ClusterFile string `json:"clusterFile,omitempty"`

	Bundle *files.Bundle   `json:"-"`
	Origin recovery.Origin `json:"-"`

	keys, base archive.Manifest
	tar        []byte
	check      files.KeyCheck
	mismatch   string                  // why the archives that the operator has named do not belong together
	skipped    []*archive.InvalidError // those that would have been used
}

// Fetch rebuilds a snapshot in a private directory, and puts the keys beside it. If it meets an invalid archive, it looks for the newest
// good backup, and offers that in a RefusedError.
func (c *Cluster) Fetch(ctx context.Context, r Request, dir string) (*Fetched, error) {
	f, kubernetes := &Fetched{Cluster: c.Name, CA: c.CA}, ""
	if r.KeysOnly {
		kubernetes = c.plannedKubernetes(ctx, r)
	}
	if err := c.fetchKeys(ctx, f, r.Keys, kubernetes); err != nil { // first, to notice a wrong private key before a long download
		return nil, err
	}
	if !r.KeysOnly {
		if err := c.fetchMoment(ctx, f, r, dir); err != nil {
			return nil, err
		}
		if err := localfile.Replace(f.Snapshot+etcd.KeysSuffix, f.tar, 0o600); err != nil {
			return nil, err
		}
	}
	if f.skipped = c.skipped(f, r); len(f.skipped) > 0 && !r.SkipInvalid {
		next := "to use it, repeat the command with --skip-invalid" + c.overrule
		if slices.ContainsFunc(f.skipped, func(e *archive.InvalidError) bool { return e.Unwrap() != nil }) {
			next = "if what could not be read can be made readable, do that and try again, because it is newer; otherwise, " + next
		}
		return nil, RefusedError{fmt.Sprintf("refused in %s:\n%s\nThe newest good backup is %s.", c.location.Store, invalidText(f.skipped), f),
			next}
	}
	if all := c.invalid(anyArchive); len(all) > 0 {
		f.Warnings = append(f.Warnings, "these archives could not be used:\n"+invalidText(all))
	}
	f.Origin, f.Warnings = c.origin(f), slices.Concat(f.Warnings, c.doubts(ctx, f, r.Keys != ""), c.lineage.warnings())
	return f, nil
}

// skipped returns the invalid archives that may be more recent than those that were fetched.
func (c *Cluster) skipped(f *Fetched, r Request) []*archive.InvalidError {
	since := func(m, used archive.Manifest) bool { return !m.Time.Before(used.Time.Truncate(time.Second)) }
	snapshots := c.usable(archive.Snapshot)
	return c.invalid(func(m archive.Manifest) bool {
		switch {
		case m.Kind == archive.Keys && r.Keys != "":
			return false
		case m.Kind == archive.Keys && m.Generation != nil && *m.Generation != f.Bundle.Generation() && c.lineage.isCurrent(m):
			return *m.Generation > f.Bundle.Generation()
		case m.Kind == archive.Keys: // of an unknown generation, any host's keys for the newest snapshot may be the current ones
			return since(m, f.keys) ||
				m.Generation == nil && m.Host != f.keys.Host && len(snapshots) > 0 && !m.Time.Before(snapshots[len(snapshots)-1].Time)
		case r.KeysOnly || r.Snapshot != "" && (!r.Replay || m.Kind == archive.Snapshot):
			return false
		}
		return since(m, f.base) && (r.At == history.Point{} || m.Kind == archive.Snapshot && m.Revision <= f.Revision ||
			m.Kind == archive.Segment && m.FirstRevision <= f.Revision)
	})
}

// String describes the moment and where it comes from.
func (f *Fetched) String() string {
	if f.Base == "" {
		return f.Keys
	}
	return fmt.Sprintf("revision %d (%s), from %s and %s", f.Revision, history.FormatTime(f.Time), f.Base, f.Keys)
}

// origin collects what the verified manifests know about the cluster that a restore replaces.
func (c *Cluster) origin(f *Fetched) (o recovery.Origin) {
	members := slices.Concat(f.base.Members, f.keys.Members)
	var newest []archive.Member
	for _, e := range c.entries() {
		if e.verified && e.EtcdClusterID != 0 {
			o.EtcdClusters, o.Revision = lists.Add(o.EtcdClusters, fmt.Sprintf("%x", e.EtcdClusterID)), max(o.Revision, e.Revision)
		}
		if e.verified && len(e.Members) > 0 && !c.lineage.excludes(e.Manifest) {
			newest = e.Members
		}
	}
	for _, m := range append(members, newest...) {
		o.Addresses = append(o.Addresses, lists.Map(m.PeerURLs, etcd.HostOf)...)
	}
	for _, h := range f.Bundle.Hosts {
		o.Addresses = append(o.Addresses, h.Address)
	}
	o.Addresses = lists.Without(lists.Set(o.Addresses), []string{""})
	return o
}

// Export moves the snapshot and its keys, if they were fetched, to a directory, and writes the cluster file with the files that it
// names. It keeps those that exist, because the user edits them.
func (f *Fetched) Export(dir string) error {
	texts := maps.Clone(f.Bundle.Attachments)
	if len(f.Bundle.ClusterFile) > 0 {
		texts["cluster.yaml"], f.ClusterFile = f.Bundle.ClusterFile, filepath.Join(dir, "cluster.yaml")
	} else {
		f.Warnings = append(f.Warnings, "the backup holds no cluster file")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(texts)) { // files.Read has refused names that lead out of the directory
		path := filepath.Join(dir, name)
		if have, err := os.ReadFile(path); err == nil {
			if string(have) != string(texts[name]) {
				f.Warnings = append(f.Warnings, path+" differs from the backup and was left unchanged")
			}
		} else if !errors.Is(err, os.ErrNotExist) {
			return err
		} else if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), localfile.Replace(path, texts[name], 0o600)); err != nil {
			return err
		}
	}
	if f.Snapshot == "" {
		return nil
	}
	from := f.Snapshot
	f.Snapshot = filepath.Join(dir, filepath.Base(from))
	if err := localfile.Replace(f.Snapshot+etcd.KeysSuffix, f.tar, 0o600); err != nil {
		return err
	}
	return localfile.Move(from, f.Snapshot)
}
