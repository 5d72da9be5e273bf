package engine

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/seconds"
)

const (
	// glanceEvery is how often all hosts are looked at while steps are at work.
	glanceEvery = 15 * time.Second
	// quorumTime is how long a run goes on after etcd's quorum was lost: members
	// that only started again are back by then.
	quorumTime = time.Minute
)

// QuorumLostError stops a run during which etcd permanently lost quorum, since the remaining steps would
// wait forever.
type QuorumLostError struct{ Have model.Cluster }

func (q QuorumLostError) Error() string {
	return lostQuorum(q.Have)
}

// lostQuorum says what was seen of the loss. When this machine has lost its way to the
// hosts, they may serve all the same.
func lostQuorum(c model.Cluster) string {
	if !c.SeenQuorum().Known() {
		return "it is not known whether etcd still has quorum: " + lostMembers(c)
	}
	return "etcd has lost quorum: " + lostMembers(c)
}

// lostMembers says what of etcd's members is missing.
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

// glance looks at all hosts, and lets none that is silent hold up the others.
func (w *work) glance(ctx context.Context) (*observe.Observation, error) {
	w.looked = time.Now()
	return w.eyes.Glance(ctx, true)
}

// quorumLost judges by what was seen and by what runs: a member that is just being
// started may be listed already, while its host was seen before it had data.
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

// members remembers who had no vote in etcd when that was last known. While
// etcd is too slow to be asked, a learner or a host that is marked as joining looks
// like a voter without data; before it has a vote, the members are read again.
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

// quorum ends the run some time after etcd's quorum was lost.
func (w *work) quorum(ob *observe.Observation) error {
	w.members(ob.Have)
	switch {
	case ob.Recovering() || !w.quorumLost(ob.Have):
		w.lost = time.Time{}
	case w.lost.IsZero():
		w.lost = time.Now()
		w.tell(Event{Kind: Note, Text: fmt.Sprintf("%s; waiting up to %s for members to come back", lostQuorum(ob.Have),
			seconds.Seconds(quorumTime))})
	case time.Since(w.lost) > quorumTime:
		return QuorumLostError{ob.Have}
	}
	return nil
}
