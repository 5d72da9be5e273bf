package observe

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

// EtcdView is the membership of etcd, according to etcd.
type EtcdView struct {
	Err      error // why there is no member list
	Agreed   bool  // the list was read with quorum; otherwise it is one member's local copy
	Members  map[model.HostID]etcd.Member
	Status   map[model.HostID]etcd.Status
	Learners map[model.HostID]bool
	Fresh    bool // no observed host has ever run etcd
	Conflict model.Problem
}

// Nobody returns the error for when no server of a kind responds. It distinguishes hosts that could not be queried.
func (ob *Observation) Nobody(what string, of func(*goal.Host) bool) error {
	queried, away := 0, 0
	for _, id := range ob.Goal.IDs() {
		switch {
		case !of(ob.Goal.Hosts[id]):
		case ob.Facts[id].Err != nil:
			away++
		default:
			queried++
		}
	}
	switch {
	case queried == 0 && away > 0:
		return fmt.Errorf("no %s could be queried", what)
	case away > 0:
		return fmt.Errorf("no %s responds among those that could be queried", what)
	}
	return fmt.Errorf("no %s responds", what)
}

// HostOfMember returns a member's host.
func (ob *Observation) HostOfMember(m etcd.Member) model.HostID {
	if len(m.PeerURLs) == 0 {
		return model.HostID(m.Name)
	}
	if ob.Goal.Layout.Origins.Cloned(model.Etcd) {
		return ob.hostOfUnitMember(m)
	}
	// The address decides if the member has never started, and so has no name, or if its host was renamed.
	name, by := model.HostID(m.Name), ob.at(ob.Goal, m.PeerURLs[0])
	if _, wanted := ob.Goal.Hosts[by]; wanted && m.Name != "" && ob.isNot(by, m) {
		return name
	}
	if _, seen := ob.Facts[by]; m.Name == "" || seen && ob.Goal.Hosts[name] == nil {
		return by
	}
	return name
}

// movedMember returns the etcd host that has a member's data, or else the one that has lost its address; "" if there is none.
func (ob *Observation) movedMember(m etcd.Member) model.HostID {
	owner, _ := lists.Find(ob.Goal.Base.Members, func(n topology.Node) bool {
		return m.ID != 0 && ob.Facts[model.HostID(n.Name)].MemberID == m.ID
	})
	return cmp.Or(model.HostID(owner.Name), ob.Goal.MovedFrom(peerAddress(m)))
}

// isNot reports whether a host that has a member's address is known to be another machine, which has taken that address over.
func (ob *Observation) isNot(id model.HostID, m etcd.Member) bool {
	f := ob.Facts[id]
	return f.MemberID != m.ID && (f.MemberID != 0 || !ob.Goal.Hosts[id].Node.Etcd)
}

// Identify assigns members to hosts by the addresses that the API reported. etcd and the API are queried in parallel, so until now a
// member on an unreachable host outside the file could only be identified by its own name.
func (ob *Observation) Identify(addresses map[string]model.HostID) {
	ob.Addresses = addresses
	v := ob.Etcd
	for was, m := range maps.Clone(v.Members) {
		id := ob.HostOfMember(m)
		if _, taken := v.Members[id]; taken {
			continue
		}
		v.Members[id], v.Learners[id] = m, m.Learner
		if status, responded := v.Status[was]; responded {
			v.Status[id] = status
		}
		delete(v.Members, was)
		delete(v.Learners, was)
		delete(v.Status, was)
	}
}

// Orphans returns the members that are not in the file, with their peer addresses. Removed hosts are normally read from the API. But if
// the only remaining API server is down, only these hosts can provide that list, and it needs their quorum to start again.
func (v EtcdView) Orphans(file *spec.Cluster) (out []kubeapi.Departed) {
	if file.Spec.Origins().EtcdUnmanaged() || v.Err != nil || !v.Agreed {
		return nil
	}
	ours := map[string]bool{}
	for _, h := range file.Spec.Hosts {
		ours[h.Address], ours[h.InternalAddress] = true, true
	}
	for _, id := range slices.Sorted(maps.Keys(v.Members)) {
		m := v.Members[id]
		_, moves := file.Host(string(id))
		if _, named := file.Host(m.Name); named || moves || m.Name == "" || len(m.PeerURLs) == 0 {
			continue
		}
		if u, err := url.Parse(m.PeerURLs[0]); err == nil && u.Hostname() != "" && !ours[u.Hostname()] {
			out = append(out, kubeapi.Departed{Name: cmp.Or(file.FoundAt(u.Hostname()), m.Name), Address: u.Hostname()})
		}
	}
	return out
}

// member returns a host's status in the member list. Without a list it is unknown, unless no observed host has ever run etcd, or the
// host's data belongs to a superseded cluster.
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
	case len(m.ClientURLs) == 0 && !f.EtcdHealth: // a member can vote seconds before it publishes its URLs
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

// Leader returns the host of the leader that any member reports, or "".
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

// learnerLimits reports what the oldest member cannot do. If none responds, the cluster file's version decides.
func (ob *Observation) learnerLimits() (noLearners, noFirstLearner bool) {
	oldest := ob.Goal.Artifacts.Versions.Etcd
	if all := slices.Collect(maps.Values(ob.Etcd.Status)); len(all) > 0 {
		oldest = slices.MinFunc(all, func(a, b etcd.Status) int { return release.Compare(a.Version, b.Version) }).Version
	}
	return !release.EtcdLearners.In(oldest), !release.EtcdFirstLearner.In(oldest)
}
