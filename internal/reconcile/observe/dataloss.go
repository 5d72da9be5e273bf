package observe

import (
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

// joinedWorkers returns the workers whose kubelet has a client certificate. It omits hosts with other roles, whose kubelet may start
// before etcd does.
func (o *Observation) joinedWorkers(g *goal.Goal) []model.HostID {
	return lists.Where(o.IDs(), func(id model.HostID) bool {
		f := o.Facts[id]
		return g.Want.Hosts[id].Roles == model.Worker && f.Marker == g.Want.Name && f.KubeletCert != nil
	})
}

// unpacked reports whether the keys exist only on hosts without a marker file or a cluster ID. Whenever quorate creates or copies keys,
// it writes the ID with them.
func (k Keyring) unpacked(g *goal.Goal) bool {
	for id := range k.held {
		if f := k.facts[id]; f.Marker != "" || f.Files[g.Layout.Own.ID] != nil {
			return false
		}
	}
	return len(k.held) > 0
}

// emptyEtcd warns of a bootstrap with existing keys. That is either a resumed creation, or keys that were copied from a backup.
func (o *Observation) emptyEtcd() []string {
	if o.Shared == nil || o.Have.Bootstrapped() || o.Have.ControlPlaneLost() != nil {
		return nil
	}
	return []string{"the hosts have a cluster's keys, but no etcd data, so this plan creates an EMPTY cluster with those keys. " +
		"That is expected after an interrupted creation; to bring back a cluster that was lost, run `quorate etcd restore SNAPSHOT` instead"}
}

// RestoreAdvice explains how to restore a snapshot, suggesting the newest one on a host with damaged data. command formats a quorate
// command line.
func (o *Observation) RestoreAdvice(command func(string) string) string {
	for _, id := range o.IDs() {
		if f := o.Facts[id]; f.EtcdDamage != "" && f.EtcdSnapshot != "" {
			return fmt.Sprintf("restore a snapshot: `%s %s:%s` (`%s` shows others)", command("etcd restore"), id, f.EtcdSnapshot,
				command("etcd snapshot list"))
		}
	}
	return fmt.Sprintf("restore a snapshot: `%s SNAPSHOT` (`%s` shows those on the hosts)", command("etcd restore"),
		command("etcd snapshot list"))
}
