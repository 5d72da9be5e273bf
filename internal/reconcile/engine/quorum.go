package engine

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/seconds"
)

const (
	// glanceEvery is how often all hosts are observed while steps are running.
	glanceEvery = 15 * time.Second
)

// QuorumLostError stops a run during which etcd permanently lost quorum, since the remaining steps would
// wait forever.
type QuorumLostError struct{ Have model.Cluster }

func (q QuorumLostError) Error() string {
	return lostQuorum(q.Have)
}

// lostQuorum describes the loss as it was observed. If only the operator's machine has lost its connection to the hosts, they may still
// be serving.
func lostQuorum(c model.Cluster) string {
	if !c.SeenQuorum().Known() {
		return "it is not known whether etcd still has quorum: " + lostMembers(c)
	}
	return "etcd has lost quorum: " + lostMembers(c)
}

// lostMembers describes which etcd members are missing.
func lostMembers(c model.Cluster) string {
	names := c.UnresponsiveMembers()
	switch len(names) {
	case 0:
		return "too many of its members have no usable data"
	case 1:
		return string(names[0]) + " does not respond"
	}
	last := len(names) - 1
	return model.Join(names[:last], ", ") + " and " + string(names[last]) + " do not respond"
}

// glance observes all hosts, without letting an unresponsive one delay the others.
func (w *work) glance(ctx context.Context) (*observe.Observation, error) {
	w.looked = time.Now()
	return w.eyes.Glance(ctx, true)
}

// quorumLost reports whether quorum is lost, allowing for the running steps: a member that is starting may already be listed, although
// its host was observed before it had data.
func (w *work) quorumLost(have model.Cluster) bool {
	if !have.QuorumLost() {
		return false
	}
	paper := have.Clone()
	for _, id := range paper.IDs() {
		if w.voteless[id] && !paper.Hosts[id].Etcd.Member.Known() {
			paper.Edit(id, func(h *model.Host) { h.Etcd.Member = model.Is(model.NoMember) })
		}
	}
	for _, s := range w.steps() {
		s.Interim(&paper)
	}
	return paper.QuorumLost()
}

// members remembers which hosts were not voters when that was last known. While etcd is too slow to query, a learner or a joining host
// looks like a voter without data. The member list is always read again before a promotion.
func (w *work) members(have model.Cluster) {
	if w.voteless == nil {
		w.voteless = map[model.HostID]bool{}
	}
	for id, h := range have.Hosts {
		if m, known := h.Etcd.Member.Get(); known {
			w.voteless[id] = m == model.NoMember || m == model.Learner
		}
	}
}

// quorum returns an error once etcd has been without quorum for limits.Quorum.
func (w *work) quorum(ob *observe.Observation) error {
	w.members(ob.Have)
	switch {
	case ob.Recovering() || !w.quorumLost(ob.Have):
		w.lost = time.Time{}
	case w.lost.IsZero():
		w.lost = limits.Now()
		w.tell(Event{Kind: Note, Text: fmt.Sprintf("%s; waiting up to %s for members to come back", lostQuorum(ob.Have),
			seconds.Seconds(limits.Stretch(limits.Quorum)))})
	case limits.Since(w.lost) > limits.Stretch(limits.Quorum):
		return QuorumLostError{ob.Have}
	}
	return nil
}
