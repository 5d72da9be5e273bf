package observe

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// Unfinished is an operation that has begun, and that only quorate can finish.
type Unfinished struct {
	Progress Progress
	Host     model.HostID // "" if it concerns the whole cluster
	model.Problem
}

func (u Unfinished) Unwrap() error { return u.Problem }

// Progress is the state of an unfinished operation.
type Progress int

// The states.
const (
	StillRunning Progress = iota // a host is being changed, even if nobody holds the lock
	Interrupted                  // a host is half changed
	Paused                       // the operator decides when it continues
	Unverified                   // a host is changed, and the cluster has not been seen to work since
	OutOfService                 // a roll has not finished with a node
)

// Unfinished lists all such operations.
func (o *Observation) Unfinished() (all []Unfinished) {
	const apply = "first run `quorate apply`"
	add := func(progress Progress, id model.HostID, problem, fix string) {
		all = append(all, Unfinished{progress, id, model.Problem{What: problem, Fix: fix}})
	}

	_, _, recovering := o.Have.Recovering(model.Cluster{})
	if _, restoring := o.Have.Restoring(); recovering || restoring {
		add(Interrupted, "", "a recovery or restore of etcd is unfinished", "first repeat the command that began it")
	}
	for key, generation := range o.Have.Generations {
		if generation.Phase() != model.OneKey {
			add(Paused, "", fmt.Sprintf("the rotation of the %s is not finished", model.Key(key)), "finish it as `quorate status` describes")
		}
	}

	roll := o.Roll()
	if roll.Unfinished() {
		add(Paused, "", "a roll is unfinished", roll.Advice())
	}
	for _, id := range lists.Where(roll.InProgress(), func(id model.HostID) bool { return o.Facts[id].Rolling }) {
		add(StillRunning, id, "a roll is still changing this host", "wait for it; or run `systemctl stop quorate-roll` there")
	}

	for _, id := range o.Have.IDs() {
		rolling := roll.Unfinished() && slices.Contains(roll.InProgress(), id)
		if rolling && o.Have.Hosts[id].Roles.Node() {
			add(OutOfService, id, "a roll has not finished with this node, so its pods may be down", roll.Advice())
		}
		if facts := o.Facts[id]; facts.HasBaseline || facts.CheckPending {
			add(Unverified, id, "the checks after an earlier change to this host have not passed", apply)
		}

		switch h, n := o.Have.Hosts[id], o.API.Nodes[id]; {
		case h.Move.Pending():
			add(Interrupted, id, "it is configured for another address than the one in the cluster file", apply)
		case h.Move.Active() && (!h.Move.Finished || h.Move.Gone):
			add(Interrupted, id, "the change of its address is not finished", apply)
		case h.BecomesWorker && h.DemotionBegun:
			add(Interrupted, id, "its change from a control plane node to a worker is not finished", apply)
		case h.KubeletSettings.Unverified:
			add(Interrupted, id, "a change to its kubelet's settings is neither verified nor rolled back", apply)
		case rolling: // its drain looks like that of an apply
		case n.Leaving && n.Unschedulable && !n.Cordoned:
			add(Interrupted, id, "an unfinished apply has left it cordoned", fmt.Sprintf("%s; or run `kubectl uncordon %s`", apply, id))
		case h.Move.Active():
			add(Paused, id, "the change of its address is not finished", apply)
		case n.Leaving:
			add(Paused, id, "a change that drained it is not finished", apply)
		}
	}
	return all
}
