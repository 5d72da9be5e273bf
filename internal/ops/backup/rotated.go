package backup

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/util/lists"
)

// A rotation changes the CA that signs a cluster's keys, so a location holds a Cluster for each of its CAs. The keys that are uploaded
// before the switch name the new CA, with the signature of the old one.

// successor returns the same cluster under the CA that has taken over from c's, or nil.
func (l *Location) successor(c *Cluster) *Cluster {
	next, _ := lists.Find(l.Clusters, func(other *Cluster) bool {
		return other != c && other.Name == c.Name && slices.Contains(c.trustedCAs, other.CA) && !slices.Contains(c.retiredCAs, other.CA) &&
			other.follows(c)
	})
	return next
}

// follows reports whether c's CA signed after that of other. A node that missed the rotation may have uploaded the last keys.
func (c *Cluster) follows(other *Cluster) bool {
	switch {
	case other.restoredAfter(c):
		return false
	case c.restoredAfter(other) || slices.Contains(c.retiredCAs, other.CA):
		return true
	}
	// In the middle of a rotation, only the nodes that take part trust both.
	a, b := c.lastKeysTrusting(other.CA), other.lastKeysTrusting(c.CA)
	if a.Generation != nil && b.Generation != nil {
		return *a.Generation > *b.Generation
	}
	return byRevision(a, b) > 0
}

// restoredAfter reports whether the etcd cluster that was restored last has c's CA, and began when that of other was already signing.
func (c *Cluster) restoredAfter(other *Cluster) bool {
	a, b := c.lastKeysTrusting(""), other.lastKeysTrusting("")
	if a.EtcdClusterID == b.EtcdClusterID || a.EtcdClusterID == 0 || b.EtcdClusterID == 0 || a.Revision <= b.Revision {
		return false
	}
	first, _ := lists.Find(c.usable(archive.Keys), func(m archive.Manifest) bool { return m.EtcdClusterID == a.EtcdClusterID })
	return first.Time.After(other.usable(archive.Keys)[0].Time)
}

// lastKeysTrusting returns the keys with the highest revision that name a CA, if one is given.
func (c *Cluster) lastKeysTrusting(ca string) (last archive.Manifest) {
	for _, m := range c.usable(archive.Keys) {
		if (ca == "" || slices.Contains(m.TrustedCAs, ca)) && byRevision(m, last) > 0 {
			last = m
		}
	}
	return last
}

// current returns each cluster under its latest CA, without duplicates.
func (l *Location) current(clusters []*Cluster) (latest []*Cluster) {
	for _, c := range clusters {
		for range l.Clusters {
			c = cmp.Or(l.successor(c), c)
		}
		latest = lists.Add(latest, c)
	}
	return latest
}

// signsKeys reports whether a CA is the cluster's, or is named by its keys as one that it has had.
func (c *Cluster) signsKeys(ca string) bool {
	return ca == c.CA || slices.Contains(c.trustedCAs, ca) || slices.Contains(c.retiredCAs, ca)
}

// underOtherCA reports whether an archive has the cluster's keys from a time when another of its CAs signed. They are valid, but only
// used if the operator names them.
func (c *Cluster) underOtherCA(claimed archive.Manifest) bool {
	if claimed.Kind != archive.Keys {
		return false
	}
	r, read := c.location.known(claimed.Name)
	return read && r.invalid == nil && r.CA != c.CA && c.signsKeys(r.CA)
}
