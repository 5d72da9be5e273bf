package run

import (
	"context"
	_ "embed"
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

//go:embed controllers.sh
var refreshScript string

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
