package observe

import (
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// runsWithExpiredEtcdCA reports whether etcd's CA has been extended, its previous certificate has expired, and a component on a reachable
// host has not loaded the new one.
func (o *Observation) runsWithExpiredEtcdCA(g *goal.Goal, c model.Cluster, now time.Time) bool {
	if o.Shared == nil {
		return false
	}
	if before, extended := o.Shared.EtcdCA.ExpiryBeforeExtension(); !extended || now.Before(before) {
		return false
	}
	for id, want := range g.Hosts {
		f, behind := o.Facts[id], c.Hosts[id].Keyring.Generations[model.EtcdCA] < c.Generations[model.EtcdCA]
		for _, v := range model.EtcdCA.Readers() {
			reads := service.Service{Once: want.KeyPaths(v, model.EtcdCA)}
			if f.Up(v) && (behind || reads.HasReadOnce(f.Services[v]).Is(false)) {
				return true
			}
		}
	}
	return false
}
