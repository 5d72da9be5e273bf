package engine

import (
	"context"
	"net"
	"sync"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step/membership"
	"quorate.dev/quorate/internal/util/lists"
)

// Recover adds a recovery to the file's goal for everything that is planned and applied from now on.
func (e *Engine) Recover(r goal.Recovery) { e.observer.Recovery = &r }

// UseBackup provides the keys and files of a backup to everything that is observed, planned and applied from now on.
func (e *Engine) UseBackup(b *goal.Backup) { e.observer.Backup = b }

// CAKey returns the key that spec.pki.caKeyFile names, or nil.
func (e *Engine) CAKey() []byte { return e.observer.Artifacts.CAKey }

// NewRecovery returns a recovery onto a host that supersedes every observed etcd cluster. behind is how far
// the revision of its data is below the highest known revision.
func NewRecovery(ob *observe.Observation, at model.HostID, behind int64) goal.Recovery {
	r := goal.Recovery{At: at, Recovery: etcd.NewRecovery(ob.Have.Name, ob.Goal.Layout.Etcd.PeerURL(ob.Goal.Hosts[at].Node.Address), behind)}
	r.Supersedes = ob.Superseded()
	for _, id := range ob.IDs() {
		if of := ob.Facts[id].DataOf; of != "" {
			r.Supersedes = append(r.Supersedes, of)
		}
	}
	r.Supersedes = lists.Set(r.Supersedes)
	r.Outside = outside(ob, at)
	r.Others = ob.HostsAt(ob.Goal, r.Outside)
	return r
}

// outside returns the addresses of all critical hosts and etcd peers, except those of the host at.
func outside(ob *observe.Observation, at model.HostID) (addresses []string) {
	for _, id := range ob.Have.Critical() {
		if h, named := ob.Goal.Hosts[id]; named {
			addresses = lists.Add(addresses, h.Node.Address)
		}
		addresses = lists.Add(addresses, lists.Map(ob.Etcd.Members[id].PeerURLs, etcd.HostOf)...)
	}
	isIP := func(address string) bool { return net.ParseIP(address) != nil } // firewall rules accept no names
	return lists.Without(lists.Where(addresses, isIP), ob.Facts[at].Addresses)
}

// Survey returns the etcd data on each reachable host. A host that cannot be queried is missing from the
// first result and has its reason in the second. Adopted hosts receive etcd's binaries for the purpose.
func (e *Engine) Survey(ctx context.Context, ob *observe.Observation) (map[model.HostID]etcd.DiskData, map[model.HostID]error) {
	data, errs := map[model.HostID]etcd.DiskData{}, map[model.HostID]error{}
	var mu sync.Mutex
	host.Each(ob.Have.Critical(), func(_ int, id model.HostID) {
		h := ob.Have.Hosts[id]
		if !h.Roles.Has(model.EtcdHost) && !h.Etcd.Data.Or(false) {
			return
		}
		d, err := e.surveyHost(ctx, ob, id)
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			errs[id] = err
		} else {
			data[id] = d
		}
	})
	return data, errs
}

func (e *Engine) surveyHost(ctx context.Context, ob *observe.Observation, id model.HostID) (etcd.DiskData, error) {
	h, err := ob.Have.Hosts[id], ob.Facts[id].Err
	if err != nil || h.Etcd.Data.Is(false) && h.Components[model.Etcd].Disk.Is("") { // a new host has neither data nor the tools to read it
		return etcd.DiskData{}, err
	}
	if err := membership.EtcdTools(ctx, e.env(ob, id), h.Origin); err != nil {
		return etcd.DiskData{}, err
	}
	return etcd.SurveyDisk(ctx, e.observer.Hosts[id], ob.Goal.LayoutOn(id))
}
