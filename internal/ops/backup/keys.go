package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// The time of an upload does not say which keys are current: a node that was removed uploads its old keys again when it is powered on.

// mostTried limits how many archives of a kind a restore tries before it gives up.
const mostTried = 32

// openedKeys is the content of a keys archive.
type openedKeys struct {
	bundle *files.Bundle
	tar    []byte
}

// openKeys decrypts a keys archive, and verifies it.
func (c *Cluster) openKeys(ctx context.Context, m archive.Manifest) (openedKeys, error) {
	if m.Size > 2*files.MaxSize {
		return openedKeys{}, c.reject(archive.Invalid(m.Name, "it is too large for a cluster's keys"))
	}
	var tar bytes.Buffer
	if err := c.extract(ctx, m, &tar); err != nil {
		return openedKeys{}, err
	}
	r, _ := c.location.known(m.Name)
	b, err := archive.OpenKeys(tar.Bytes(), r.CA)
	if err != nil {
		return openedKeys{}, c.reject(archive.Invalid(m.Name, "%v", err))
	}
	return openedKeys{b, tar.Bytes()}, nil
}

// byRevision orders archives as etcd saw them, which does not depend on the clocks of the hosts.
func byRevision(a, b archive.Manifest) int {
	return cmp.Or(cmp.Compare(a.Revision, b.Revision), byTime(a, b))
}

// generations returns the generation of each keys archive. Earlier releases did not state it in the manifest. Until such an archive is
// opened, it gets the most that it can have, which is that of its host's next one. A host's last gets the generation unknown.
func (c *Cluster) generations(unknown int) map[string]int {
	all := c.where(func(e entry) bool { return e.Kind == archive.Keys && e.verified })
	slices.SortFunc(all, func(a, b entry) int { return byRevision(b.Manifest, a.Manifest) })
	of, highest := map[string]int{}, 0
	for _, e := range all {
		if opened, is := c.opened[e.Name]; is {
			of[e.Name] = opened.bundle.Generation()
		} else if e.Generation != nil {
			of[e.Name] = *e.Generation
		}
		highest = max(highest, of[e.Name])
	}
	next := map[string]int{} // by host and etcd cluster
	for _, e := range all {
		host := fmt.Sprint(e.Host, "/", e.EtcdClusterID)
		generation, known := of[e.Name]
		if !known {
			if generation, known = next[host]; !known && e.invalid == nil {
				generation = max(unknown, highest)
			} else if !known {
				generation = highest // it cannot be opened, and the host's earlier ones are unlikely to be better
			}
		}
		of[e.Name], next[host] = generation, generation
	}
	return of
}

// bestKeys returns the keys archive that a restore prefers, as far as is known. It is from the current etcd cluster, and of the highest
// generation there. Among those, it has the control plane's configuration, then the Kubernetes version, then the highest revision.
func (c *Cluster) bestKeys(kubernetes string, unknownGeneration int) (archive.Manifest, bool) {
	all, generations := c.comparableKeys(), c.generations(unknownGeneration)
	rank := func(m archive.Manifest) []int {
		opened, is := c.opened[m.Name]
		configured := is && opened.bundle.HasControlPlane() || !is && len(c.opened) < mostTried/2
		return []int{one(c.lineage.isCurrent(m)), generations[m.Name], one(configured || m.Generation != nil),
			one(m.Versions.Kubernetes == kubernetes)}
	}
	if len(all) == 0 {
		return archive.Manifest{}, false
	}
	return slices.MaxFunc(all, func(a, b archive.Manifest) int { return cmp.Or(slices.Compare(rank(a), rank(b)), byRevision(a, b)) }), true
}

// comparableKeys returns the usable keys since the generation last went down on a host. That happens when a key file is replaced
// manually, or taken off the nodes, and makes the earlier generations meaningless.
func (c *Cluster) comparableKeys() []archive.Manifest {
	all := c.usable(archive.Keys)
	slices.SortFunc(all, byRevision)
	since, previous := 0, map[string]int{}
	for i, m := range all {
		if m.Generation != nil && c.lineage.isCurrent(m) {
			if *m.Generation < previous[m.Host] {
				since = i
			}
			previous[m.Host] = *m.Generation
		}
	}
	return all[since:]
}

// newestKeys is bestKeys without a private key.
func (c *Cluster) newestKeys() archive.Manifest {
	m, _ := c.bestKeys("", 0)
	return m
}

func one(is bool) int {
	if is {
		return 1
	}
	return 0
}

// fetchKeys takes the named keys, or else the current ones, also for an older moment: surviving pods hold tokens that those have signed.
// It opens the best archive until that is one which it has opened before.
func (c *Cluster) fetchKeys(ctx context.Context, f *Fetched, named, kubernetes string) error {
	if named != "" {
		return c.fetchNamedKeys(ctx, f, named)
	}
	for failed := 0; failed < mostTried; {
		m, ok := c.bestKeys(kubernetes, math.MaxInt)
		if !ok {
			break
		} else if opened, is := c.opened[m.Name]; is {
			f.useKeys(m, opened)
			return nil
		}
		if opened, err := c.openKeys(ctx, m); err == nil {
			c.opened[m.Name] = opened
		} else if failed++; !errors.As(err, new(*archive.InvalidError)) {
			return err
		}
	}
	invalid := invalidText(c.invalid(func(m archive.Manifest) bool { return m.Kind == archive.Keys }))
	if len(c.usable(archive.Keys)) > 0 {
		return RefusedError{fmt.Sprintf("the newest backups of the keys of %s in %s are not usable:\n%s", c.Name, c.location.Store, invalid),
			"name another with --keys-archive; `quorate backup list --all` shows them"}
	}
	return RefusedError{fmt.Sprintf("no backup of the keys of %s in %s is usable:\n%s", c.Name, c.location.Store, invalid),
		"check that you may read them, and that --identity is the private key for a recipient in spec.keep.backup; or " +
			"use another copy of the location"}
}

func (c *Cluster) fetchNamedKeys(ctx context.Context, f *Fetched, name string) error {
	m, err := c.named(archive.Keys, name)
	if err != nil {
		return err
	}
	if r, _ := c.location.known(m.Name); r.CA != c.CA && len(c.pinned) > 0 && !slices.Contains(c.pinned, r.CA) {
		return RefusedError{fmt.Sprintf("%s is signed under a CA that the cluster no longer uses, and that you have not named as trusted",
			m.Name),
			"whoever has that CA's key could have made it; if you trust it, pass that CA's hash with --ca-cert-hash"}
	}
	opened, err := c.openKeys(ctx, m)
	if err != nil {
		return refuseNamed(err)
	}
	c.opened[m.Name] = opened
	f.useKeys(m, opened)
	return nil
}

func (f *Fetched) useKeys(m archive.Manifest, opened openedKeys) {
	f.keys, f.Keys, f.Bundle, f.tar = m, m.Name, opened.bundle, opened.tar
	if f.Missing = lists.Map(f.Bundle.Missing, plain.Line); f.Base == "" {
		f.Versions = m.Versions
	}
}

// doubts returns warnings if a rotation may have replaced the fetched keys.
func (c *Cluster) doubts(ctx context.Context, f *Fetched, named bool) (warnings []string) {
	if named {
		_ = c.fetchKeys(ctx, &Fetched{}, "", "") // to learn the generation of those from an earlier release
	}
	if r, _ := c.location.known(f.Keys); r.CA != c.CA {
		warnings = []string{fmt.Sprintf("%s is signed under a CA that the cluster no longer uses (%s)", f.Keys, r.CA)}
	}
	for _, m := range slices.Backward(lists.Where(c.usable(archive.Keys), c.lineage.isCurrent)) {
		opened, is := c.opened[m.Name]
		if is && opened.bundle.Generation() > f.Bundle.Generation() || m.Generation != nil && *m.Generation > f.Bundle.Generation() {
			return append(warnings, fmt.Sprintf("%s has keys of a later generation; --keys-archive selects it. If a rotation has replaced the "+
				"keys that are used here, they are valid again, and surviving nodes and pods may lose access", m.Name))
		}
	}
	return warnings
}

// keysAround returns the keys archives that were uploaded just after and just before a revision.
func (c *Cluster) keysAround(revision int64) (around []archive.Manifest) {
	all := c.usable(archive.Keys)
	slices.SortFunc(all, byRevision)
	after := len(lists.Where(all, func(m archive.Manifest) bool { return m.Revision < revision }))
	around = all[max(0, after-1):min(len(all), after+1)]
	slices.Reverse(around)
	return around
}
