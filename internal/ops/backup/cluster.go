package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/lists"
)

// Cluster is the backups of one cluster in a location. It learns which of them are invalid as it reads them.
type Cluster struct {
	Name string
	CA   string // the hash of its CA

	location               *Location
	etcdCAs                []string
	trustedCAs, retiredCAs []string // those that any of its keys name
	lineage                lineage
	pinned                 []string // the hashes of the CAs that the operator trusts
	identities             []age.Identity
	listed                 window                // the period whose segments are all listed
	unlisted               *archive.InvalidError // why none are
	overrule               string                // advice for a refusal

	// By the name of the archive:
	damaged   map[string]*archive.InvalidError // guarded by location.mu
	revisions map[string]int64                 // of the snapshots whose file is ahead of their manifest; guarded likewise
	opened    map[string]openedKeys
}

// entry is an archive under the cluster's name. Until it is verified, its manifest is only what its name claims.
type entry struct {
	archive.Manifest
	verified bool
	invalid  *archive.InvalidError
}

// entries returns all archives under the cluster's name, oldest first.
func (c *Cluster) entries() []entry { return c.where(func(entry) bool { return true }) }

// where returns the entries that match.
func (c *Cluster) where(match func(entry) bool) (all []entry) {
	for _, m := range c.location.listed {
		if m.Cluster != c.Name {
			continue
		}
		if e := c.entry(m); match(e) && !c.underOtherCA(m) {
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b entry) int { return byTime(a.Manifest, b.Manifest) }) // names lack fractions of a second
	return all
}

func (c *Cluster) entry(claimed archive.Manifest) entry {
	c.location.mu.Lock()
	defer c.location.mu.Unlock()
	r, read := c.location.read[claimed.Name]
	switch {
	case !read || r.invalid != nil:
		return entry{claimed, false, r.invalid}
	case r.Kind == archive.Keys && !c.signsKeys(r.CA):
		r.Generation = nil // it is another cluster's
		return entry{r.Manifest, false, archive.Invalid(r.Name, "it is signed by another CA than the cluster's (%s)", r.CA)}
	case r.Kind != archive.Keys && !slices.Contains(c.etcdCAs, r.CA):
		return entry{r.Manifest, false, archive.Invalid(r.Name, "it is signed by another CA than that of the cluster's etcd (%s)", r.CA)}
	}
	return entry{r.Manifest, true, c.damaged[r.Name]}
}

// usable returns the archives of a kind that are not known to be invalid or from a stale etcd cluster, oldest first.
func (c *Cluster) usable(kind archive.Kind) []archive.Manifest {
	all := c.where(func(e entry) bool { return e.Kind == kind && e.invalid == nil && !c.lineage.excludes(e.Manifest) })
	return lists.Map(all, func(e entry) archive.Manifest { return e.Manifest })
}

// named returns the archive that the operator has named. The name may be a path or URL, and that of any of its objects.
func (c *Cluster) named(kind archive.Kind, given string) (archive.Manifest, error) {
	name, _ := archive.Owner(path.Base(strings.TrimSpace(given)))
	m, found := lists.Find(c.location.listed, func(m archive.Manifest) bool { return m.Name == kind.Prefix()+c.Name+"/"+name })
	if !found {
		return m, RefusedError{fmt.Sprintf("%s holds no %s archive of %s with the name %q", c.location.Store, kind, c.Name, given),
			"`quorate backup list --all` shows the names"}
	}
	e := c.entry(m)
	if e.invalid != nil {
		return m, refuseNamed(e.invalid)
	}
	return e.Manifest, nil
}

// refuseNamed turns the error about an invalid archive that the operator has named into a refusal.
func refuseNamed(err error) error {
	if errors.As(err, new(*archive.InvalidError)) {
		return RefusedError{err.Error(), "name another archive; `quorate backup list --all` shows them"}
	}
	return err
}

// invalid returns the archives that are known to be invalid and match, newest first.
func (c *Cluster) invalid(match func(archive.Manifest) bool) []*archive.InvalidError {
	all := []*archive.InvalidError{}
	if c.unlisted != nil && match(archive.Manifest{Kind: archive.Segment, Time: time.Now(), Revision: math.MaxInt64}) {
		all = append(all, c.unlisted)
	}
	for _, e := range slices.Backward(c.where(func(e entry) bool { return e.invalid != nil && match(e.Manifest) })) {
		all = append(all, e.invalid)
	}
	return all
}

func anyArchive(archive.Manifest) bool { return true }

// load verifies the manifests of all snapshots, and of the segments since the newest. Older segments
// are verified only when they are opened. etcdCluster is the ID that the user chose, or 0.
func (c *Cluster) load(ctx context.Context, etcdCluster uint64) error {
	c.lineage = lineage{}
	if err := c.location.readAll(ctx, c.usable(archive.Snapshot)); err != nil {
		return err
	}
	if err := c.listRecent(ctx); err != nil {
		return err
	}
	if err := c.loadSegments(ctx); err != nil {
		return err
	}
	c.lineage = lineageOf(c.entries(), etcdCluster)
	return c.loadSegments(ctx) // the newest snapshot may be another now
}

func (c *Cluster) loadSegments(ctx context.Context) error {
	bases := c.usable(archive.Snapshot)
	return c.location.readAll(ctx, lists.Where(c.usable(archive.Segment), func(m archive.Manifest) bool {
		return len(bases) > 0 && !m.Time.Before(bases[len(bases)-1].Time)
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
				c.reject(wrong.Of(other.Name))
			}
		}
		return c.reject(wrong.Of(claimed.Name))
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

// rejectAll rejects the archives that match, unless they are invalid already.
func (c *Cluster) rejectAll(reason string, match func(archive.Manifest) bool) {
	for _, e := range c.entries() {
		if e.invalid == nil && match(e.Manifest) {
			c.reject(archive.Invalid(e.Name, "%s", reason))
		}
	}
}

// findings counts what reading the archives has shown that their names did not.
func (c *Cluster) findings() int { return len(c.invalid(anyArchive)) + len(c.revisions) }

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
	switch {
	case err != nil:
	case s.Problem != "":
		err = c.reject(archive.Invalid(m.Name, "%s", s.Problem))
	case s.Revision < m.Revision:
		err = c.reject(archive.Invalid(m.Name, "it is at revision %d, not %d", s.Revision, m.Revision))
	case s.Revision > m.Revision: // an earlier release took the revision from a request before the snapshot
		c.location.mu.Lock()
		defer c.location.mu.Unlock()
		c.revisions[m.Name] = s.Revision
	}
	return f.Name(), err
}

// base describes a snapshot, with the revision of its file once that has been opened.
func (c *Cluster) base(m archive.Manifest) history.Base {
	c.location.mu.Lock()
	defer c.location.mu.Unlock()
	return history.Base{Name: m.Name, Cluster: fmt.Sprintf("%x", m.EtcdClusterID), Revision: max(m.Revision, c.revisions[m.Name]),
		Time: m.Time, Open: func(ctx context.Context, dir string) (string, error) { return c.openSnapshot(ctx, m, dir) }}
}

func (c *Cluster) openSegment(ctx context.Context, m archive.Manifest) (io.ReadCloser, error) {
	var b bytes.Buffer // about 10 MiB at most
	err := c.extract(ctx, m, &b)
	return io.NopCloser(&b), err
}
