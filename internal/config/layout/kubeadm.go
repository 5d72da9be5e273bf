package layout

import (
	"slices"

	"quorate.dev/quorate/internal/model"
)

// Kubeadm returns the layout of clusters whose control plane runs as kubeadm's static pods. Keys, kubeconfigs, manifests and etcd's data
// are at kubeadm's paths (cmd/kubeadm/app/constants), so that kubeadm can still be run manually. Nearly all paths are the same as in the
// systemd flavour.
func Kubeadm() Layout {
	l := Systemd()
	l.Origins = model.AllOf(model.OwnPods)
	// A kubeadm cluster that quorate did not create is recognized by its manifests instead.
	l.Foreign = slices.DeleteFunc(l.Foreign, func(p string) bool { return p == l.PKI.ConfFile("admin") })
	return l
}
