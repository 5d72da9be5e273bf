package agent

import (
	"os"
	"path/filepath"
	"slices"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/pki"
)

// unrenewed returns the certificates that the timer monitors but does not renew. They may not exist on this host.
func (r *round) unrenewed() []Cert {
	all := []Cert{{Name: "kubelet-client", Path: r.at.Kubelet.ClientPEM}, {Name: "kubelet-server-current", Path: r.at.Kubelet.ServerPEM()},
		{Name: "kubelet.conf", Path: r.at.Kubelet.Kubeconfig}, {Name: "ca", Path: r.at.PKI.CA.Cert},
		{Name: pki.SuperAdminConf, Path: r.at.PKI.ConfFile(pki.SuperAdminConf)}}
	if !slices.ContainsFunc(r.Certs, func(c Cert) bool { return c.Path == r.at.PKI.EtcdClient.Cert }) { // such as that of an unmanaged etcd
		all = append(all, Cert{Name: "etcd-client", Path: r.at.PKI.EtcdClient.Cert})
	}
	return all
}

// measureCAs exports the expiry times of the host's CA certificates, and of outdated copies of the Kubernetes CA in its kubeconfigs.
func (r *round) measureCAs() {
	for _, ca := range pki.CAs {
		text, _ := os.ReadFile(ca.Path(r.at.PKI)) // a host only has the CAs that it needs
		if end, err := pki.CAExpiry(text); err == nil {
			r.metrics.set(caEnd, end.Unix(), "ca", ca.Name())
		}
	}
	ca, _ := os.ReadFile(r.at.PKI.CA.Cert)
	for _, c := range slices.Concat(r.unrenewed(), r.Certs, []Cert{{Path: r.at.KubeProxy.Kubeconfig},
		{Path: r.at.ControllerManager.Kubeconfig}, {Path: r.at.Scheduler.Kubeconfig}}) {
		text, _ := os.ReadFile(c.Path)
		if trusted := edit.InUse(text, edit.CAData); trusted != nil {
			if end := pki.CopyExpiry(trusted, ca); !end.IsZero() && end.Before(pki.CopyExpiry(ca, ca)) {
				r.metrics.set(caEnd, end.Unix(), "ca", "ca in "+filepath.Base(c.Path))
			}
		}
	}
}
