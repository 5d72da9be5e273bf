package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"filippo.io/age"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/util/lists"
)

// RefusedError means that a location has no backup that may be used as requested.
type RefusedError struct {
	Reason string
	Next   string
}

func (e RefusedError) Error() string { return e.Reason }

// Location is what a store holds.
type Location struct {
	Store store.Store
	// Clusters are those with validly signed keys. Clusters of one name differ by their CA.
	Clusters []*Cluster

	listed   []archive.Manifest // what the names claim
	complete map[string]bool    // whether each archive has a manifest
	mu       sync.Mutex
	read     map[string]manifestResult
}

type manifestResult struct {
	archive.Signed
	invalid *archive.InvalidError
}

// Open lists the keys and snapshots in a location, and verifies the manifests of the keys. It needs no private key.
func Open(ctx context.Context, from store.Store) (*Location, error) {
	l := &Location{Store: from, read: map[string]manifestResult{}, complete: map[string]bool{}}
	if err := lists.InParallel(ctx, []archive.Kind{archive.Keys, archive.Snapshot}, 2, func(ctx context.Context, kind archive.Kind) error {
		objects, err := from.List(ctx, kind.Prefix())
		l.mu.Lock()
		defer l.mu.Unlock()
		l.add(objects)
		return err
	}); err != nil {
		return nil, fmt.Errorf("could not list %s: %w", from, err)
	}
	slices.SortFunc(l.listed, byTime)
	keys := lists.Where(l.listed, func(m archive.Manifest) bool { return m.Kind == archive.Keys })
	if err := l.readAll(ctx, keys); err != nil {
		return nil, err
	}
	var unavailable error
	for _, m := range keys {
		r := l.read[m.Name]
		if r.invalid != nil {
			if r.invalid.Unavailable {
				unavailable = r.invalid
			}
			continue
		}
		c, found := lists.Find(l.Clusters, func(c *Cluster) bool { return c.Name == r.Cluster && c.CA == r.CA })
		if !found {
			c = &Cluster{Name: r.Cluster, CA: r.CA, location: l, damaged: map[string]*archive.InvalidError{},
				revisions: map[string]int64{}, opened: map[string]openedKeys{}}
			l.Clusters = append(l.Clusters, c)
		}
		c.etcdCAs = lists.Set(append(c.etcdCAs, archive.Hashes([]byte(r.EtcdCA))...))
		c.trustedCAs, c.retiredCAs = lists.Add(c.trustedCAs, r.TrustedCAs...), lists.Add(c.retiredCAs, r.RetiredCAs...)
	}
	if len(l.Clusters) == 0 && unavailable != nil {
		return nil, fmt.Errorf("could not read any backup of the keys in %s: %w", from, unavailable)
	}
	return l, nil
}

// add records the archives in a listing.
func (l *Location) add(objects []store.Object) {
	for _, o := range objects {
		name, isManifest := archive.Owner(o.Name)
		if l.complete[name] {
			continue
		}
		if m, ok := archive.ParseName(name); ok {
			if l.complete[name] = isManifest; isManifest {
				l.listed = append(l.listed, m)
			}
		}
	}
}

// known returns a manifest that has been read.
func (l *Location) known(name string) (r manifestResult, read bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r, read = l.read[name]
	return r, read
}

func byTime(a, b archive.Manifest) int {
	return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Name, b.Name))
}

// manifest reads a manifest once. The error is only for a location that could not be queried.
func (l *Location) manifest(ctx context.Context, name string) (r manifestResult, err error) {
	if r, read := l.known(name); read {
		return r, nil
	}
	if r.Signed, err = archive.ReadManifest(ctx, l.Store, name); err != nil && !errors.As(err, &r.invalid) {
		return r, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.read[name] = r
	return r, nil
}

func (l *Location) readAll(ctx context.Context, all []archive.Manifest) error {
	return lists.InParallel(ctx, all, 64, func(ctx context.Context, m archive.Manifest) error {
		_, err := l.manifest(ctx, m.Name)
		return err
	})
}

// Choice says which cluster's backups to use.
type Choice struct {
	Name string   // "": any
	CAs  []string // hashes of the trusted CAs; none: any
	// EtcdCluster is the ID of the etcd cluster whose backups count; 0: the one that was restored last.
	EtcdCluster uint64
}

// Trusts reports whether the cluster's CA is one of those that were given.
func (ch Choice) Trusts(c *Cluster) bool { return slices.Contains(ch.CAs, c.CA) }

// Choose returns the only cluster that matches, ready to be read with the private keys.
func (l *Location) Choose(ctx context.Context, ch Choice, identities []age.Identity) (*Cluster, error) {
	named := lists.Where(l.Clusters, func(c *Cluster) bool { return ch.Name == "" || c.Name == ch.Name })
	matching := l.current(lists.Where(named, func(c *Cluster) bool { return len(ch.CAs) == 0 || ch.Trusts(c) }))
	const pin = "pass your cluster's CA with --ca-cert-hash or --kubeconfig; do not copy a hash from this list, because anyone who can " +
		"write to the location can add a cluster to it"
	switch {
	case len(l.Clusters) == 0:
		return nil, l.Empty()
	case len(named) == 0:
		return nil, RefusedError{fmt.Sprintf("%s holds no backup of the cluster %s, only of:\n%s", l.Store, ch.Name, l.describe(l.Clusters)),
			"check the location and the cluster's name"}
	case len(matching) == 0:
		return nil, RefusedError{fmt.Sprintf("no backup in %s is signed by a trusted CA (%s); it holds:\n%s", l.Store,
			strings.Join(ch.CAs, ", "), l.describe(named)), "check the location, and that the CA is this cluster's"}
	case len(lists.Set(lists.Map(matching, func(c *Cluster) string { return c.Name }))) > 1:
		return nil, RefusedError{fmt.Sprintf("%s holds backups of several clusters:\n%s", l.Store, l.describe(matching)),
			"choose one with --cluster"}
	case len(matching) > 1:
		return nil, RefusedError{fmt.Sprintf("%s holds backups that are signed by different CAs:\n%s", l.Store, l.describe(matching)), pin}
	}
	c := matching[0]
	c.identities, c.pinned = identities, ch.CAs
	if err := c.load(ctx, ch.EtcdCluster); err != nil {
		return nil, err
	}
	return c, c.lineage.check(c, ch.EtcdCluster)
}

// Empty is the error for a location without a cluster.
func (l *Location) Empty() error {
	var invalid []*archive.InvalidError
	for _, name := range slices.Sorted(maps.Keys(l.read)) {
		if r := l.read[name]; r.invalid != nil {
			invalid = append(invalid, r.invalid)
		}
	}
	if len(l.listed) == 0 {
		return RefusedError{fmt.Sprintf("%s holds no complete backup", l.Store),
			"check that the location is the one in spec.keep.backup, including its prefix"}
	}
	return RefusedError{strings.TrimSpace(fmt.Sprintf("%s holds no valid backup of a cluster's keys, without which nothing else can be "+
		"verified or restored\n%s", l.Store, invalidText(invalid))), "if the cluster still runs, `quorate status` shows whether uploads fail"}
}

// describe names clusters, with the newest keys of each.
func (l *Location) describe(all []*Cluster) string {
	return strings.Join(lists.Map(all, func(c *Cluster) string {
		keys := c.newestKeys()
		return fmt.Sprintf("  %s with the CA %s: %s (%s)", c.Name, c.CA, keys.Name, history.FormatTime(keys.Time))
	}), "\n")
}

// invalidText lists the first few archives.
func invalidText(all []*archive.InvalidError) string {
	const most = 10
	lines := lists.Map(all[:min(most, len(all))], func(e *archive.InvalidError) string { return "  " + e.Error() })
	if len(all) > most {
		lines = append(lines, fmt.Sprintf("  and %d more", len(all)-most))
	}
	return strings.Join(lines, "\n")
}
