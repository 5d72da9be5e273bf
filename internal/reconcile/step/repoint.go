package step

import (
	"context"

	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// renamed applies the effects of the endpoint's name resolving to its desired target. An adopted kubelet keeps its open
// connection until PointKubelet restarts it.
func (s System) renamed(c model.Cluster, h *model.Host) {
	if precond.Follows(h, s.Want) && !throughOthers(h.Via, s.Want.Via) && !precond.RepointsKubelet(c, h, s.Want) {
		h.Via = s.Want.Via
	}
	if s.Want.NameResolvesTo.Known() {
		h.NameResolvesTo = s.Want.NameResolvesTo
	}
	if s.Want.EndpointUp.Is(true) {
		forgetProxy(h, s.Want)
	}
}

// restartProxy restarts a kube-proxy pod if the endpoint's name now resolves differently. The pod has its own hosts file, which the
// kubelet copies whenever it starts the container. Its rules stay in place during the restart.
func (s System) restartProxy(ctx context.Context, e remote.Env, old, block string) error {
	have := e.Have.Hosts[s.ID]
	noPod, name := have.ProxyServer.Is(""), e.Goal.File.EndpointHost()
	if noPod || !have.Runs(model.Kubelet) || topology.Resolve(old, name) == topology.Resolve(block, name) {
		return nil
	}
	socket := e.Goal.LayoutOn(s.ID).Containerd.Endpoint()
	_, err := remote.Sh(ctx, e, "restart kube-proxy so that it rereads the hosts file",
		`ids=$("$1" -r "$2" -i "$2" ps -q --name '^kube-proxy$') || exit 1
[ -z "$ids" ] || "$1" -r "$2" -i "$2" stop $ids >/dev/null`, e.Goal.Layout.Binary("crictl"), socket)
	return err
}
