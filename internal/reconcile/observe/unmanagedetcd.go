package observe

import (
	"fmt"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// Through returns the host through which the etcd member on id is queried: id itself or, if quorate does not log in to it, the first
// reachable control plane node.
func Through(file *spec.Cluster, facts map[model.HostID]inspect.Facts, id model.HostID) (model.HostID, error) {
	if file.OriginOf(string(id), false) != model.Elsewhere {
		return id, nil
	}
	for _, h := range file.ControlPlanes() {
		if f, seen := facts[model.HostID(h.Name)]; seen && f.Err == nil {
			return model.HostID(h.Name), nil
		}
	}
	return "", fmt.Errorf("no control plane node responds, and etcd on %s can only be queried through one; bring one back", id)
}

// Through returns the host through which the etcd member on id is queried.
func (o *Observation) Through(id model.HostID) (model.HostID, error) {
	return Through(o.Goal.File, o.Facts, id)
}
