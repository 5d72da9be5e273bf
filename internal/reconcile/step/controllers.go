package step

import (
	"errors"

	"quorate.dev/quorate/internal/model"
)

var (
	controllerManager = traits{group: controllers, ready: Run.besideAPI}
	scheduler         = traits{group: controllers, ready: Run.besideAPI}
)

// besideAPI requires the local API server, which is the only one that the controller manager and the scheduler use.
func (s Run) besideAPI(c model.Cluster, h model.Host) error {
	if h.Components[model.APIServer].Running == model.OlderKeys() { // they could lose their leases during its restart
		return errors.New("its API server restarts first")
	}
	if h.Ready.Is(true) && h.Runs(model.APIServer) || s.startsWithAPI(c, h) {
		return nil
	}
	return errors.New("its API server is not ready yet")
}

// startsWithAPI reports whether new static pods can start together with their API server, as in kubeadm init. They retry until it
// responds, which takes less time than starting a pod. During a move they wait, because they would only delay the API's return.
func (s Run) startsWithAPI(c model.Cluster, h model.Host) bool {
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
