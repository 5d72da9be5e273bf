package observe

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// EtcdView is etcd's own account of its members.
type EtcdView struct {
	Err      error // why there is none
	Agreed   bool  // a quorum agreed to the list; else it is one member's memory
	Members  map[model.HostID]etcd.Member
	Status   map[model.HostID]etcd.Status
	Learners map[model.HostID]bool
	Fresh    bool // no host that was seen has ever run etcd
	Conflict string
}

// Nobody says that nobody of a kind answers, as far as the hosts of that kind could be
// asked.
func (ob *Observation) Nobody(what string, of func(*goal.Host) bool) error {
	asked, away := 0, 0
	for _, id := range ob.Goal.IDs() {
		switch {
		case !of(ob.Goal.Hosts[id]):
		case ob.Facts[id].Err != nil:
			away++
		default:
			asked++
		}
	}
	switch {
	case asked == 0 && away > 0:
		return fmt.Errorf("no %s could be queried", what)
	case away > 0:
		return fmt.Errorf("no %s responds among those that could be queried", what)
	}
	return fmt.Errorf("no %s responds", what)
}

// HostOfMember is a member's host. A member that never started has no name; one of a
// host that was renamed is known by its address.
func (ob *Observation) HostOfMember(m etcd.Member) model.HostID {
	at := model.HostID(m.Name)
	if len(m.PeerURLs) > 0 {
		by := ob.at(ob.Goal, m.PeerURLs[0])
		_, seen := ob.Facts[by]
		adopted := ob.Goal.Layout.Origins.Cloned(model.Etcd)
		resolved := string(by) != peerAddress(m) // then an adopted member's name does not count: it may be another host's
		if m.Name == "" || (seen || adopted) && ob.Goal.Hosts[at] == nil || adopted && resolved {
			return by
		}
	}
	return at
}

// Identify gives members to the hosts that the API knows at their addresses. etcd and the API are queried at the same time,
// so that until now a member on an unreachable host outside the file could only be told by its own name.
func (ob *Observation) Identify(addresses map[string]model.HostID) {
	ob.Addresses = addresses
	v := ob.Etcd
	for was, m := range maps.Clone(v.Members) {
		id := ob.HostOfMember(m)
		if _, taken := v.Members[id]; taken {
			continue
		}
		v.Members[id], v.Learners[id] = m, m.Learner
		if status, answered := v.Status[was]; answered {
			v.Status[id] = status
		}
		delete(v.Members, was)
		delete(v.Learners, was)
		delete(v.Status, was)
	}
}

// Orphans are the members that the file does not name, at the address by which
// etcd knows them. Who leaves is kept in the cluster; but when the one API
// server that stays does not answer, they are those who can tell, and who hold
// the quorum without which it does not start again.
func (v EtcdView) Orphans(file *spec.Cluster) (out []kubeapi.Departed) {
	if v.Err != nil || !v.Agreed || file.Spec.Origins().EtcdUnmanaged() {
		return nil
	}
	ours := map[string]bool{}
	for _, h := range file.Spec.Hosts {
		ours[h.Address], ours[h.InternalAddress] = true, true
	}
	for _, id := range slices.Sorted(maps.Keys(v.Members)) {
		m := v.Members[id]
		if _, named := file.Host(m.Name); named || m.Name == "" || len(m.PeerURLs) == 0 {
			continue
		}
		if u, err := url.Parse(m.PeerURLs[0]); err == nil && u.Hostname() != "" && !ours[u.Hostname()] {
			out = append(out, kubeapi.Departed{Name: cmp.Or(file.FoundAt(u.Hostname()), m.Name), Address: u.Hostname()})
		}
	}
	return out
}

// member is what the list says of a host. Without a list nothing is known,
// unless etcd has never run anywhere that could be seen, or the host's data is
// of a superseded cluster.
func (v EtcdView) member(id model.HostID, f inspect.Facts) model.Known[model.Member] {
	if v.Err != nil {
		if f.Superseded || v.Fresh && f.Err == nil {
			return model.Is(model.NoMember)
		}
		return model.Unknown[model.Member](v.Err.Error())
	}
	m, listed := v.Members[id]
	switch {
	case !listed:
		return model.Is(model.NoMember)
	case m.Learner:
		return model.Is(model.Learner)
	case len(m.ClientURLs) == 0 && !f.EtcdHealth: // what it publishes may come seconds after its vote
		return model.Is(model.Unstarted)
	}
	return model.Is(model.Voter)
}

// servingLearner reports whether a host's member is a learner that responds to clients, which it does only after it has loaded the
// database. etcd would promote it as soon as it has received a snapshot, and a cluster of two then has no quorum until it is loaded.
func (v EtcdView) servingLearner(id model.HostID) bool {
	_, responded := v.Status[id]
	return v.Learners[id] && responded
}

// Leader is the host whose member leads, as any member says; "": none knows one.
func (v EtcdView) Leader() model.HostID {
	for _, st := range v.Status {
		for id, m := range v.Members {
			if st.Leader != 0 && m.ID == st.Leader {
				return id
			}
		}
	}
	return ""
}
