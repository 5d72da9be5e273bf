package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"filippo.io/age"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/lists"
)

// Cluster is the backups of one cluster in a location. It learns which of them are invalid as it reads them.
type Cluster struct {
	Name string
	CA   string // the hash of its CA

	location   *Location
	etcdCAs    []string
	ownCAs     []string // the CAs that its keys name as trusted or retired
	lineage    lineage
	identities []age.Identity
	damaged    map[string]*archive.InvalidError // by name; guarded by location.mu
}

// entry is an archive under the cluster's name. Until it is verified, its manifest is only what its name claims.
type entry struct {
	archive.Manifest
	verified bool
	invalid  *archive.InvalidError
}

// entries returns all archives under the cluster's name, oldest first.
func (c *Cluster) entries() (all []entry) {
	for _, m := range c.location.listed {
		if m.Cluster == c.Name && !c.underOtherCA(m) {
			all = append(all, c.entry(m))
		}
	}
	slices.SortStableFunc(all, func(a, b entry) int { return byTime(a.Manifest, b.Manifest) }) // names lack fractions of a second
	return all
}

func (c *Cluster) entry(claimed archive.Manifest) entry {
	c.location.mu.Lock()
	defer c.location.mu.Unlock()
	r, read := c.location.read[claimed.Name]
	switch {
	case !read || r.invalid != nil:
		return entry{claimed, false, r.invalid}
	case r.Kind == archive.Keys && r.CA != c.CA:
		return entry{r.Manifest, false, archive.Invalid(r.Name, "it is signed by another CA than the cluster's (%s)", r.CA)}
	case r.Kind != archive.Keys && !slices.Contains(c.etcdCAs, r.CA):
		return entry{r.Manifest, false, archive.Invalid(r.Name, "it is signed by another CA than that of the cluster's etcd (%s)", r.CA)}
	}
	return entry{r.Manifest, true, c.damaged[r.Name]}
}

// usable returns the archives of a kind that are not known to be invalid or from a stale etcd cluster, oldest first.
func (c *Cluster) usable(kind archive.Kind) (all []archive.Manifest) {
	for _, e := range c.entries() {
		if e.Kind == kind && e.invalid == nil && !c.lineage.excludes(e.Manifest) {
			all = append(all, e.Manifest)
		}
	}
	return all
}

func (c *Cluster) newest(kind archive.Kind) (archive.Manifest, bool) {
	all := c.usable(kind)
	if len(all) == 0 {
		return archive.Manifest{}, false
	}
	return all[len(all)-1], true
}

// invalid returns the archives that are known to be invalid and match, newest first.
func (c *Cluster) invalid(match func(archive.Manifest) bool) []*archive.InvalidError {
	all := []*archive.InvalidError{}
	for _, e := range slices.Backward(c.entries()) {
		if e.invalid != nil && match(e.Manifest) {
			all = append(all, e.invalid)
		}
	}
	return all
}

func anyArchive(archive.Manifest) bool { return true }

// load verifies the manifests of all snapshots, and of the segments since the newest. There can be 100,000 older segments, so those
// are verified only when they are opened. etcdCluster is the ID that the user chose, or 0.
func (c *Cluster) load(ctx context.Context, etcdCluster uint64) error {
	c.lineage = lineage{}
	if err := c.location.readAll(ctx, c.usable(archive.Snapshot)); err != nil {
		return err
	}
	if err := c.loadSegments(ctx); err != nil {
		return err
	}
	c.lineage = lineageOf(c.entries(), etcdCluster)
	return c.loadSegments(ctx) // the newest snapshot may be another now
}

func (c *Cluster) loadSegments(ctx context.Context) error {
	base, ok := c.newest(archive.Snapshot)
	return c.location.readAll(ctx, lists.Where(c.usable(archive.Segment), func(m archive.Manifest) bool {
		return ok && !m.Time.Before(base.Time)
	}))
}

// extract verifies an archive and writes its content.
func (c *Cluster) extract(ctx context.Context, claimed archive.Manifest, to io.Writer) error {
	if _, err := c.location.manifest(ctx, claimed.Name); err != nil {
		return err
	}
	e := c.entry(claimed)
	if e.invalid != nil {
		return e.invalid
	}
	err := e.Extract(ctx, c.location.Store, c.identities, to)
	if wrong, ok := errors.AsType[*archive.WrongKeyError](err); ok {
		// Archives that were written before the recipients changed may still open.
		for _, other := range c.entries() {
			if other.verified && slices.Equal(other.Recipients, wrong.Recipients) {
				c.reject(archive.Invalid(other.Name, "%s", wrong.Reason()))
			}
		}
		return c.entry(claimed).invalid
	} else if invalid, ok := errors.AsType[*archive.InvalidError](err); ok {
		c.reject(invalid)
	}
	return err
}

func (c *Cluster) reject(e *archive.InvalidError) *archive.InvalidError {
	c.location.mu.Lock()
	defer c.location.mu.Unlock()
	c.damaged[e.Name] = e
	return e
}

// openKeys returns the bundle of an archive, and its tar file.
func (c *Cluster) openKeys(ctx context.Context, m archive.Manifest) (*files.Bundle, []byte, error) {
	if m.Size > 2*files.MaxSize {
		return nil, nil, c.reject(archive.Invalid(m.Name, "it is too large for a cluster's keys"))
	}
	var tar bytes.Buffer
	if err := c.extract(ctx, m, &tar); err != nil {
		return nil, nil, err
	}
	b, err := files.Read(bytes.NewReader(tar.Bytes()))
	if err != nil {
		return nil, nil, c.reject(archive.Invalid(m.Name, "%v", err))
	}
	// A restore compares the bundle's CA with those of the surviving hosts, and anyone can copy a certificate.
	if !slices.Contains(archive.Hashes(b.CACert()), c.CA) {
		return nil, nil, c.reject(archive.Invalid(m.Name, "it holds the keys of another CA than the one that signed it"))
	}
	return b, tar.Bytes(), nil
}

// openSnapshot writes a snapshot to a new file in dir, and verifies it.
func (c *Cluster) openSnapshot(ctx context.Context, m archive.Manifest, dir string) (path string, err error) {
	f, err := os.CreateTemp(dir, "base-*.db")
	if err != nil {
		return "", err
	}
	defer func() {
		if err != nil {
			_ = os.Remove(f.Name()) // it only takes up space until dir is removed
		}
	}()
	if err := errors.Join(c.extract(ctx, m, f), f.Close()); err != nil {
		return "", err
	}
	s, err := etcd.CheckSnapshotFile(f.Name())
	if err == nil && s.Problem != "" {
		err = c.reject(archive.Invalid(m.Name, "%s", s.Problem))
	}
	return f.Name(), err
}

// Catalog returns the snapshots and segments that are not known to be invalid. Opening one verifies it.
func (c *Cluster) Catalog() (cat history.Catalog) {
	for _, m := range c.usable(archive.Snapshot) {
		cat.Bases = append(cat.Bases, history.Base{Name: m.Name, Cluster: fmt.Sprintf("%x", m.EtcdClusterID), Revision: m.Revision,
			Time: m.Time, Open: func(ctx context.Context, dir string) (string, error) { return c.openSnapshot(ctx, m, dir) }})
	}
	for _, m := range c.usable(archive.Segment) {
		cat.Segments = append(cat.Segments, history.Segment{Timeline: m.Timeline, First: m.FirstRevision, Last: m.Revision,
			From: m.FirstTime, To: m.Time, Source: c.location.Store.String(), Size: m.Size,
			Open: func(ctx context.Context) (io.ReadCloser, error) {
				var b bytes.Buffer // about 10 MiB at most
				err := c.extract(ctx, m, &b)
				return io.NopCloser(&b), err
			}})
	}
	return cat
}
