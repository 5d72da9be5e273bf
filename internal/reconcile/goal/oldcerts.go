package goal

import (
	"time"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// StartupCertFlags returns the flags whose certificates the host's API server reads only at startup.
func (h *Host) StartupCertFlags() (flags []string) {
	if h.Services[model.APIServer] == nil {
		return nil
	}
	if !release.ClientCertReload.In(h.Inputs.Spec.Kubernetes.Version) {
		flags = append(flags, "kubelet-client-certificate", "proxy-client-cert-file")
	}
	if !release.ServingCertReload.In(h.Inputs.Spec.Kubernetes.Version) {
		flags = append(flags, "tls-cert-file")
	}
	return flags
}

// StartupCredentials returns the credentials that an adopted unit, one of inventory.Clients, reads only at startup.
func (h *Host) StartupCredentials(c model.Component, unit inventory.Service) []inventory.Credential {
	if unit.IsPod() {
		return nil
	}

	reloadsServing := c != model.Kubelet || component.KubeletRereads(h.Inputs.Spec.Kubernetes.Version)
	return lists.Where(unit.Credentials, func(cred inventory.Credential) bool { return cred.InKubeconfig || !reloadsServing })
}

// RenewsKubeletConf reports whether apply renews a certificate that is embedded in kubelet.conf. Old versions of kubeadm init left one
// there, which upgrades keep. Once it has expired, the kubelet cannot start, even if it has rotated its certificate.
func (h *Host) RenewsKubeletConf() bool {
	return h.Node.ControlPlane && h.Inputs.Layout.Origins.AdoptedKubeadm() && !release.Recent.In(h.Inputs.Spec.Kubernetes.Version)
}

// DropsEmbeddedCert reports whether a certificate in an adopted kubelet.conf has expired, and gives way to the one that the kubelet
// rotates.
func (h *Host) DropsEmbeddedCert(embedded []byte, now time.Time) bool {
	c, err := pki.First(embedded)
	return err == nil && now.After(c.NotAfter) && h.Origin == model.FoundPods && !h.RenewsKubeletConf()
}
