package inspect

import (
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki/inventory"
)

// readInventory also adds the certificates that the goal did not ask for, because it learns of them only from this probe.
func (f *Facts) readInventory(answer host.Reply, at layout.Layout) {
	f.Inventory = inventory.Parse(answer, inventory.NamesIn(at))
	if at.Origins.Kubeadm() { // its goal has the certificates that kubeadm issues
		return
	}

	renewable := f.Inventory.Renewable()

	for _, file := range f.Inventory.CoreFiles() {
		cert := file.Certs
		if file.Kubeconfig != nil {
			cert = confCert(file.Path, file.Kubeconfig)
			f.Trusted[file.Path] = trustedCAs(file.Kubeconfig)
		}
		if f.Files[file.Path] == nil && renewable[file.Path] != "" {
			f.Files[file.Path] = cert
		}
	}
}

// readCertDir takes the kubelet's certificates from the inventory, if they are not in the directory that the probe reads.
func (f *Facts) readCertDir(usual layout.Kubelet, now time.Time) {
	at := f.Inventory.Kubelet(usual)
	if at.ClientPEM == usual.ClientPEM {
		return
	}

	kubelet := f.Inventory.Components[model.Kubelet]
	f.ReadKubelet(kubelet.Certificate(at.ClientPEM), now)
	f.KubeletServing = kubelet.Certificate(at.ServerPEM())
}
