package observe

import (
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// hushed are those of the URLs that timed out at which etcd should have answered. A member
// without a leader takes connections from clients and serves none: it waits for its
// peers, or for certificates that are valid, and does not hang. Its own host knows.
func (o *Observation) hushed(g *goal.Goal, urls []string) []string {
	if len(urls) == 0 || g.Want.Origins.EtcdUnmanaged() { // there nobody looks
		return urls
	}
	waits := map[string]bool{}
	for id, h := range g.Hosts {
		if f := o.Facts[id]; f.Err == nil && f.Up(model.Etcd) && !f.EtcdMute && !f.EtcdHealth {
			waits[g.Layout.Etcd.ClientURL(h.Node.Address)] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(urls), func(u string) bool { return waits[u] })
}

func unreached(h model.Host, why string) model.Host {
	h.Reached = model.Unknown[bool](why)
	h.Keys = model.Unknown[model.Keys](why)
	h.Obstacle = model.Unknown[string](why)
	h.Etcd.Healthy = model.Is(false) // what does not answer us may answer others; down is the worse case
	h.Ready = model.Is(false)
	return h
}
