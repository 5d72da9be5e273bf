package model

import "slices"

// Health describes which parts of the control plane work, and which single host failures would stop them.
// Anything unknown counts as down.
type Health struct {
	Etcd     bool     // etcd has quorum
	API      bool     // at least one API server responds
	Stranded []HostID // workers with no route to an API server
	Fatal    []HostID // single points of failure for etcd, the API, or a worker's route to it
	// Clients are the fixed clients, and the clients of kube-vip's address, that reach their server.
	Clients []FixedClient
}

// part is a critical host's contribution to the cluster's health.
type part struct {
	id    HostID
	up    bool  // the host responds
	votes bool  // it counts toward etcd's quorum
	etcd  bool  // its etcd member is healthy
	voter bool  // its etcd member is a healthy voter
	api   bool  // its API server is ready, provided that it can reach etcd
	route Route // the route from its API server to etcd
	// carries is set if the host can hold the virtual IP, and behind are its backends in that case.
	carries bool
	behind  HostSet
}

// part summarizes the host. An etcd host whose membership is unknown counts toward the size of the quorum, but as down.
func (h *Host) part(id HostID) part {
	m, known := h.Etcd.Member.Get()
	p := part{id: id, up: h.Up(), route: h.etcdRoute()}
	p.votes = known && m != NoMember && m != Learner || !known && h.Roles.Has(EtcdHost)
	p.etcd = h.Up() && h.Runs(Etcd) && h.Etcd.Healthy.Is(true)
	p.voter = p.etcd && m == Voter
	p.api = h.Up() && h.Runs(APIServer) && h.Ready.Is(true)
	if p.carries = h.Up() && h.Carries(); p.carries {
		p.behind = h.Backends.Or(HostSet{})
	}
	return p
}

// served reports whether p's API server could reach a healthy etcd member if the host dead were lost. Load balancers use only voters.
func (c Cluster) served(p *part, parts []part, dead HostID) bool {
	return c.carried(p.route, dead) && slices.ContainsFunc(parts, func(e part) bool {
		uses := e.voter || e.etcd && p.route.Kind == EachDirectly
		return uses && e.id != dead && p.route.Backends.Has(e.id)
	})
}

// parts summarizes all critical hosts.
func (c Cluster) parts() []part {
	out := make([]part, len(c.critical))
	for i, id := range c.critical {
		h := c.Hosts[id]
		out[i] = h.part(id)
	}
	return out
}

func quorum(parts []part, dead HostID) bool {
	total, up := 0, 0
	for i := range parts {
		if p := &parts[i]; p.votes {
			total++
			if p.voter && p.id != dead {
				up++
			}
		}
	}
	return total > 0 && up > total/2
}

// serving returns the hosts whose API servers would respond if the host dead were lost.
func (c Cluster) serving(parts []part, dead HostID) []HostID {
	if !quorum(parts, dead) {
		return nil
	}
	var out []HostID
	for i := range parts {
		if p := &parts[i]; p.api && p.id != dead && c.served(p, parts, dead) {
			out = append(out, p.id)
		}
	}
	return out
}

// Quorum reports whether etcd could commit if the host dead were lost ("" for none).
func (c Cluster) Quorum(dead HostID) bool { return quorum(c.parts(), dead) }

// QuorumLost reports whether etcd has no quorum and starting the reachable members would not restore it,
// because too many members are unreachable or have no usable data. A member that never started has no data
// to lose.
func (c Cluster) QuorumLost() bool { return c.quorumLost((*Host).neverVoted) }

// QuorumMayBeLost is like QuorumLost, but counts every host with a marker file as a voter if there is no member list. It may have lost
// both its data and its configuration.
func (c Cluster) QuorumMayBeLost() bool { return c.quorumLost((*Host).unmarked) }

func (c Cluster) quorumLost(neverVoted func(*Host) bool) bool {
	parts := c.parts()
	if !c.Bootstrapped() || quorum(parts, "") {
		return false
	}
	total, there := 0, 0
	for _, p := range parts {
		if p.voter {
			return false // a healthy voter proves quorum; the other members were observed earlier
		}
		h := c.Hosts[p.id]
		if !p.votes || neverVoted(&h) {
			continue // a member that never started had no vote to lose
		}
		total++
		if h.Up() && !h.Etcd.DataLost && (h.Etcd.Data.Is(true) || c.AwaitsFirstStart(&h)) {
			there++
		}
	}
	return there <= total/2
}

// UnresponsiveMembers returns the unresponsive hosts that are, or may be, etcd members.
func (c Cluster) UnresponsiveMembers() (ids []HostID) {
	for _, p := range c.parts() {
		if h := c.Hosts[p.id]; p.votes && !h.Up() {
			ids = append(ids, p.id)
		}
	}
	return ids
}

// Serving returns the hosts whose API servers respond.
func (c Cluster) Serving() []HostID { return c.serving(c.parts(), "") }

// Strands reports whether a host is a running node that depends on other hosts' API servers and cannot
// reach any that is serving.
func (c Cluster) Strands(id HostID, serving []HostID) bool {
	h := c.Hosts[id]
	return h.client() && !c.reaches(id, h.apiRoute(), serving, "")
}

// Health evaluates the cluster's current state.
func (c Cluster) Health() Health {
	parts := c.parts()
	up := c.serving(parts, "")
	h := Health{Etcd: quorum(parts, ""), API: len(up) > 0, Clients: c.servedClients(up)}
	shared := map[Route]bool{} // the routes of nodes that are not stranded; most use the same one
	lone := map[HostID]Route{} // the routes of those that are critical hosts themselves
	for id, w := range c.Hosts {
		if !w.client() {
			continue
		}
		switch route := w.apiRoute(); {
		case !c.reaches(id, route, up, ""):
			h.Stranded = append(h.Stranded, id)
		case c.IsCritical(id):
			lone[id] = route
		default:
			shared[route] = true
		}
	}
	slices.Sort(h.Stranded)
	if !h.Etcd && !h.API {
		return h
	}
	for i := range parts {
		d := parts[i].id
		after := c.serving(parts, d)
		fatal := h.Etcd && !quorum(parts, d) || h.API && len(after) == 0
		for route := range shared {
			fatal = fatal || !c.reaches("", route, after, d)
		}
		for id, route := range lone {
			fatal = fatal || id != d && !c.reaches(id, route, after, d)
		}
		if fatal {
			h.Fatal = append(h.Fatal, d)
		}
	}
	return h
}

// Vital is the part of a host's state that health depends on. While it is unchanged, the rest of the
// cluster is unaffected.
type Vital struct {
	part
	client  bool
	route   Route
	kubeVIP bool
}

// Vital returns the part of this host's state that the cluster's health depends on.
func (h *Host) Vital() Vital { return Vital{h.part(""), h.client(), h.apiRoute(), h.KubeVIP.works()} }
