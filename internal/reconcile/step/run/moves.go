package run

import (
	"errors"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// moved is the precondition of a component while addresses change. A host keeps its configuration until its move begins, except for its
// routes to other nodes' pods and its quorate-lb, which change on all hosts together: tunnels and VRRP accept only known addresses. An
// adopted proxy follows each server that has moved.
func (s Step) moved(c model.Cluster, h *model.Host, v model.Component) error {
	switch {
	case v == model.PodNetwork, h.Move.Finished:
		return nil
	case h.Move.Waiting() && (v == model.Balancer || h.Components[v].Disk.Is(model.ListsPrevious) && v == model.Nginx):
		return precond.MovesCertified(c)
	case h.Move.Active() && v == model.KubeProxy && RestartsProxy(h, s.Want):
		return errors.New("it restarts when its host's move is finished")
	case h.Move.Pending():
		return errors.New("its move to the new address has not begun yet")
	case h.Move.Active() && s.Want.Components[v].Pod &&
		!model.Same(h.Components[model.Kubelet].Running, s.Want.Components[model.Kubelet].Running):
		return errors.New("its kubelet is not running with the new address yet")
	case v == model.Etcd:
		return precond.ReachesPeers(c, s.ID, h)
	case v == model.APIServer && h.Move.Active() && h.Roles.Has(model.EtcdHost) && !h.Runs(model.Etcd):
		return errors.New("its etcd member, which may be the only one that it can reach, is not running yet")
	case slices.Contains(model.Balancers, v) || IsNodeAgent(v):
		return precond.MovesCertified(c)
	}
	return nil
}

// RestartsProxy reports whether FinishMove restarts kube-proxy as a unit. Some versions exit when their Node's address changes, so no other
// step waits for it until then.
func RestartsProxy(have, want *model.Host) bool {
	wanted := want.Components[model.KubeProxy].Disk
	return wanted.Or("") != "" && model.Same(have.Components[model.KubeProxy].Disk, wanted)
}
