package model

import (
	"fmt"
	"slices"
)

// Partition is an etcd host that quorate can reach, while etcd traffic between it and other hosts is lost.
type Partition struct {
	Host  HostID
	From  HostSet // the hosts that get no response from its etcd
	To    HostSet // the hosts whose etcd does not respond to it
	Hangs bool    // its etcd does not respond locally either
}

// Partitions returns the fewest hosts that explain which etcd members do not respond to which hosts. Hosts
// that quorate cannot reach are not included, since more is known about them.
func (c Cluster) Partitions() (out []Partition) {
	type pair struct{ seer, seen HostID }
	var pairs []pair
	for _, seer := range c.critical {
		h := c.Hosts[seer]
		for _, seen := range h.EtcdUnresponsive.Or(HostSet{}).List() {
			s := c.Hosts[seen]
			apart := h.Etcd.Fenced.Has(seen) || s.Etcd.Fenced.Has(seer) || s.Etcd.Member.Is(NoMember) || h.Roles.Has(EtcdHost) &&
				h.Etcd.Member.Is(NoMember)
			if h.Up() && s.Up() && !apart {
				pairs = append(pairs, pair{seer, seen})
			}
		}
	}
	for len(pairs) > 0 {
		// Pick the host that explains the most failures. Break ties in favour of the unresponsive side, and then of an unhealthy member.
		weight := map[HostID]int{}
		for _, p := range pairs {
			weight[p.seen] += 1000 + 2
			if p.seer != p.seen {
				weight[p.seer] += 1000
			}
		}
		var worst HostID
		for _, id := range c.critical {
			if h := c.Hosts[id]; weight[id] > 0 && !h.Etcd.Healthy.Is(true) {
				weight[id]++
			}
			if weight[id] > weight[worst] {
				worst = id
			}
		}
		s := Partition{Host: worst}
		pairs = slices.DeleteFunc(pairs, func(p pair) bool {
			switch {
			case p.seen == worst && p.seer == worst:
				s.Hangs = true
			case p.seen == worst:
				s.From = s.From.With(p.seer)
			case p.seer == worst:
				s.To = s.To.With(p.seen)
			}
			return p.seen == worst || p.seer == worst
		})
		out = append(out, s)
	}
	return out
}

// Partitioned returns the partition that may keep the host's etcd or API server from serving.
func (c Cluster) Partitioned(id HostID) (Partition, bool) {
	for _, s := range c.Partitions() {
		if s.Host == id || s.From.Has(id) || s.To.Has(id) {
			return s, true
		}
	}
	return Partition{}, false
}

// String describes what was observed, and from where.
func (s Partition) String() string {
	switch {
	case s.Hangs && s.From.IsEmpty():
		return "etcd does not respond on its own host: it is hung"
	case s.Hangs:
		return fmt.Sprintf("etcd does not respond to %s or on its own host: it is hung", s.From)
	case s.From.IsEmpty():
		return fmt.Sprintf("it gets no response from etcd on %s", s.To)
	}
	return fmt.Sprintf("etcd does not respond to %s", s.From)
}
