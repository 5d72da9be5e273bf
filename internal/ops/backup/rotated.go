package backup

import (
	"slices"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/util/lists"
)

// A rotation changes the CA that signs a cluster's keys, so a location holds a Cluster for each of its CAs. The keys that are uploaded
// before the switch name the new CA, with the signature of the old one.

// successor returns the same cluster under the CA that has taken over from c's, or nil.
func (l *Location) successor(c *Cluster) *Cluster {
	last, ok := c.newest(archive.Keys)
	next, _ := lists.Find(l.Clusters, func(other *Cluster) bool {
		later, has := other.newest(archive.Keys)
		return ok && has && other != c && other.Name == c.Name && slices.Contains(last.TrustedCAs, other.CA) && later.Time.After(last.Time)
	})
	return next
}

// current returns each cluster under its latest CA, without duplicates.
func (l *Location) current(clusters []*Cluster) (latest []*Cluster) {
	for _, c := range clusters {
		for next := c; next != nil; next = l.successor(c) { // it ends, because each has later keys
			c = next
		}
		latest = lists.Add(latest, c)
	}
	return latest
}

// underOtherCA reports whether an archive has the cluster's keys from a time when another of its CAs signed. They are valid, but of no use.
func (c *Cluster) underOtherCA(claimed archive.Manifest) bool {
	c.location.mu.Lock()
	defer c.location.mu.Unlock()
	r, read := c.location.read[claimed.Name]
	return read && r.invalid == nil && r.Kind == archive.Keys && r.CA != c.CA && slices.Contains(c.ownCAs, r.CA)
}
