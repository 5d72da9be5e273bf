package upgrade

import (
	"context"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
)

// clusterOrigin checks the settings that an upgrade edits rather than renders, which depends on who set up the cluster.
type clusterOrigin interface {
	manifest(l *checker, id model.HostID, v model.Component, is service.State, want *service.Service)
	addons(ctx context.Context, l *checker, on model.HostID)
}

func (l *checker) origin() clusterOrigin {
	return model.ForCluster[clusterOrigin](l.ob.Have.Origins, nothingEdited{}, nothingEdited{}, adoptedKubeadm{}, nothingEdited{})
}

// adoptedKubeadm is a cluster that was adopted from kubeadm.
type adoptedKubeadm struct{}

// nothingEdited is any other cluster: quorate renders its manifests and add-ons, or it has none.
type nothingEdited struct{}

func (nothingEdited) manifest(*checker, model.HostID, model.Component, service.State, *service.Service) {
}
func (nothingEdited) addons(context.Context, *checker, model.HostID) {}
