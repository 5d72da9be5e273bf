package observe

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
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

// unmanagedEtcd is an etcd that quorate only queries. Its members are not quorate's to add, move or remove.
type unmanagedEtcd struct{ managedEtcd }

func (unmanagedEtcd) misplaced(*goal.Goal, *Observation, model.HostID, inspect.Facts) string {
	return ""
}
func (unmanagedEtcd) orphans(EtcdView, *spec.Cluster) []kubeapi.Departed   { return nil }
func (unmanagedEtcd) unlisted(*Observation, *goal.Goal, model.HostID) bool { return false }

// removed omits the hosts that run only a member: they have nothing to clean up.
func (unmanagedEtcd) removed(earlier []kubeapi.Departed) []kubeapi.Departed {
	return lists.Where(earlier, func(h kubeapi.Departed) bool { return !slices.Equal(h.Roles, []string{spec.RoleEtcd}) })
}

// hushed keeps all URLs, because no probe runs beside a member to tell that it only waits for its peers.
func (unmanagedEtcd) hushed(_ *Observation, _ *goal.Goal, urls []string) []string { return urls }

// route counts any name or load balancer as all members, unless the host has a member of its own.
func (e unmanagedEtcd) route(o *Observation, g *goal.Goal, id model.HostID, f inspect.Facts) model.Route {
	if g.Host(id).Node.Etcd {
		return e.managedEtcd.route(o, g, id, f)
	}
	w := model.Route{Kind: model.EachDirectly}
	for _, n := range g.Base.EtcdMembers {
		w.Backends = w.Backends.With(model.HostID(n.Name))
	}
	return w
}

// unmanagedMember is a host that runs only a member of an unmanaged etcd. quorate does not log in to it.
type unmanagedMember struct{ adoptedHost }

func (unmanagedMember) obstacle(*goal.Goal, *Observation, model.HostID, inspect.Facts) string {
	return ""
}

func (unmanagedMember) complete(h *model.Host, f inspect.Facts) { h.KubeletServer = model.Is(f.Server) }
