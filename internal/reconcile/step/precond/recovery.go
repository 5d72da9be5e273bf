package precond

import (
	"errors"

	"quorate.dev/quorate/internal/model"
)

var ErrNotPruned = errors.New("the lost hosts have not been removed from the cluster yet")

// SupersededIDs returns the IDs of the superseded clusters that any host knows.
func SupersededIDs(c model.Cluster) (all model.Set[string]) {
	for _, id := range c.Critical() {
		if more := c.Hosts[id].Etcd.Superseded; more != all && !more.IsEmpty() {
			all = all.With(more.List()...)
		}
	}
	return all
}

// KnowsSuperseded requires the list of superseded clusters on a host that joins or moves old data aside, so that such data cannot be
// mistaken for the live cluster's.
func KnowsSuperseded(o Host, c model.Cluster) error {
	if !SupersededIDs(c).Without(c.Hosts[o.ID].Etcd.Superseded).IsEmpty() {
		return errors.New("it has not yet recorded which etcd clusters are superseded")
	}
	return nil
}
