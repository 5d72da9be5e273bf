package run

import (
	"context"
	"errors"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
)

var (
	controllerManager = traits{group: controllers, ready: Step.besideAPI}
	scheduler         = traits{group: controllers, ready: Step.besideAPI}
)

// besideAPI requires the local API server, which is the only one that the controller manager and the scheduler use.
func (s Step) besideAPI(c model.Cluster, h model.Host) error {
	if h.Components[model.APIServer].HasOlderKeys() { // they could lose their leases during its restart
		return errors.New("its API server restarts first")
	}
	if h.Ready.Is(true) && h.Runs(model.APIServer) || s.startsWithAPI(c, h) {
		return nil
	}
	return errors.New("its API server is not ready yet")
}

// startsWithAPI reports whether new static pods can start together with their API server, as in kubeadm init. They retry until it
// responds, which takes less time than starting a pod. During a move they wait, because they would only delay the API's return.
func (s Step) startsWithAPI(c model.Cluster, h model.Host) bool {
	if h.Move.Active() {
		return false
	}
	for _, v := range s.Set {
		if !s.Want.Components[v].Pod || !h.Components[v].Disk.Is("") {
			return false
		}
	}
	return s.Want.Components[model.APIServer].Pod && s.apiReady(c, h) == nil
}

// refreshScript restarts the leading controller manager if it has lived through a start of its API server in the last 150 s. client-go
// resets its backoff two minutes after the last failure. Only the leader runs controllers, and lists them in its health checks.
const refreshScript = `started() { cut -d' ' -f22 "/proc/$1/stat" 2>/dev/null; } # in hundredths of a second since boot
pid() { systemctl show -p MainPID --value "$1"; }
checks() { curl -qskf --noproxy '*' -m 2 "https://$IP_LOOPBACK:$PORT_CONTROLLER_MANAGER/healthz?verbose"; }
api=$(started "$(pid $UNIT_API_SERVER)") && own=$(started "$(pid $UNIT_CONTROLLER_MANAGER)") || exit 0
[ "$own" -lt "$api" ] && [ $(($(started self) - api)) -lt 15000 ] || exit 0
if said=$(checks); then case $said in *lifecycle*) ;; *) exit 0 ;; esac; fi
systemctl restart $UNIT_CONTROLLER_MANAGER
for _ in 1 2 3 4 5 6 7 8 9 10; do sleep 1; ! checks >/dev/null || break; done # it cannot start without the API server
echo restarted`

// refreshControllers keeps a controller manager from living through two restarts of its API server in quick succession. It keeps its
// lease during a short one, but its watches reconnect with a backoff that grows to a minute. It then misses the nodes' heartbeats, and
// marks all nodes and their pods as not ready. One that is about to change is left alone, because a restart would apply that change.
func (s Step) refreshControllers(ctx context.Context, e remote.Env) error {
	have := e.Have.Hosts[s.ID]
	stops := slices.Contains(halted(&have, s.Want, s.Set), model.APIServer) ||
		slices.Contains(s.Set, model.APIServer) && rolls(&have, s.Want, []model.Component{model.APIServer})
	if !stops || s.Want.Components[model.ControllerManager].Pod || !Fits(&have, s.Want, model.ControllerManager) {
		return nil
	}
	output, err := remote.Sh(ctx, e, "check the controller manager", e.Goal.Layout.Script(refreshScript))
	if output != "" {
		e.Say("%s: restarted the controller manager first, so that it does not fall behind while its API server restarts again", s.ID)
	}
	return err
}
