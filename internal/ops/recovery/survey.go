package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// Survey describes the etcd data found on the hosts.
type Survey struct {
	ob    *observe.Observation
	data  map[model.HostID]etcd.DiskData
	errs  map[model.HostID]error
	hosts map[model.HostID]host.Host

	fromLocation bool // the request is for a backup in a location
}

// Inspect reads the state of etcd's data on the disks of the reachable hosts.
func Inspect(ctx context.Context, e *engine.Engine, ob *observe.Observation, hosts map[model.HostID]host.Host) Survey {
	data, errs := e.Survey(ctx, ob)
	for id, d := range data {
		d.Problem = cmp.Or(ob.Facts[id].EtcdDamage, d.Problem)
		if ob.Etcd.Status[id].IsCorrupt() {
			d.Problem = cmp.Or(d.Problem, differs)
		}
		d.Revision = cmp.Or(d.Revision, ob.Etcd.Status[id].Revision) // etcd 3.3 may have no metric for it
		data[id] = d
	}
	return Survey{ob: ob, data: data, errs: errs, hosts: hosts}
}

const differs = "its data differs from that of the other members (CORRUPT alarm)"

// damage returns the evidence that a host's database is corrupt, or "". A corrupt WAL does not count, because the database can be used
// without it.
func (s Survey) damage(id model.HostID) string {
	if damage := etcd.Damage(s.data[id].Problem); !etcd.OfLog(damage) {
		return damage
	}
	return ""
}

func (s Survey) etcdHost(id model.HostID) bool {
	h, ok := s.ob.Goal.Hosts[id]
	return ok && h.Node.Etcd
}

// clusters returns the IDs of the etcd clusters whose data was found, excluding superseded ones.
func (s Survey) clusters() (ids []string) {
	for _, d := range s.data {
		if d.Cluster != "" && !slices.Contains(s.ob.Superseded(), d.Cluster) {
			ids = append(ids, d.Cluster)
		}
	}
	return lists.Set(ids)
}

// survivor returns the host whose data is recovered unless the user names another.
func (s Survey) survivor() etcd.Survivor {
	var all []etcd.Candidate
	for _, id := range s.ob.Have.Critical() {
		d, seen := s.data[id]
		if _, failed := s.errs[id]; !seen && !failed {
			continue // not an etcd host
		}
		is, recorded := s.ob.Recorded(id)
		all = append(all, etcd.Candidate{Host: id, Data: d, Unseen: !seen, Recorded: recorded && is.From == "",
			Superseded: slices.Contains(s.ob.Superseded(), d.Cluster),
			Unusable:   s.ob.Have.Hosts[id].Obstacle.Or("") != "" || !s.etcdHost(id)})
	}
	return etcd.ChooseSurvivor(all)
}

// ahead returns the hosts whose log is ahead of the chosen host's.
func (s Survey) ahead(at model.HostID) []model.HostID {
	return lists.Where(s.ob.Have.Critical(), func(id model.HostID) bool {
		d := s.data[id]
		return d.There && d.Cluster == s.data[at].Cluster && s.data[at].Before(d.Position)
	})
}

// usable returns the ID of the named host, or an error if etcd cannot be recovered on it.
func (s Survey) usable(name string) (model.HostID, error) {
	id := model.HostID(name)
	h, named := s.ob.Have.Hosts[id], s.etcdHost(id)
	switch {
	case !named:
		return "", RequestError{fmt.Errorf("%s is not an etcd host in the file", name)}
	case !h.Up():
		return "", fmt.Errorf("%w: %s does not respond: %s", ErrRefused, id, h.Reached.Why())
	case h.Obstacle.Or("") != "":
		return "", fmt.Errorf("%w: %s: %s", ErrRefused, id, h.Obstacle.Or(""))
	}
	return id, nil
}

// newest returns the highest revision found on any host.
func (s Survey) newest() (most int64) {
	for _, d := range s.data {
		most = max(most, d.Revision)
	}
	return most
}
