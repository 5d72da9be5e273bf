package layout

import (
	"cmp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
)

// With returns the layout with the given paths, ports and unit names, which are keyed as in spec.Adopted. Unknown keys are ignored.
func (l Layout) With(paths, ports, units map[string]string) Layout {
	l.Foreign = slices.Clone(l.Foreign)
	if dir := paths["pki"]; dir != "" {
		l.PKI = l.PKI.moved(dir)
	}
	if data := paths["etcdData"]; data != "" {
		l.Etcd.Data, l.Etcd.Log = data, data+etcdLog
	}
	for key, at := range l.named() {
		*at = cmp.Or(paths[key], *at)
	}
	for key, at := range map[string]*string{"apiServer": &l.APIServer.Port, "etcdClient": &l.Etcd.ClientPort, "etcdPeer": &l.Etcd.PeerPort,
		"etcdMetrics": &l.Etcd.MetricsPort} {
		*at = cmp.Or(ports[key], *at)
	}
	for c := range model.NumComponents {
		if name := units[c.String()]; name != "" {
			l.Units[c] = name
		}
	}
	return l
}

// Path returns the path for a key of spec.adopted.paths.
func (l Layout) Path(key string) string {
	if at := l.named()[key]; at != nil {
		return *at
	}
	return map[string]string{"pki": l.PKI.Dir, "etcdData": l.Etcd.Data}[key]
}

// CopyToPaths adds a host's files under the paths that they have in the cluster's layout. Client certificates are left out, because each
// host has its own.
func CopyToPaths[File any](files map[string]File, own, cluster Layout) {
	for key, from := range own.named() {
		f, exists := files[*from]
		_, taken := files[cluster.Path(key)]
		if exists && !taken && !strings.Contains(key, "Client") {
			files[cluster.Path(key)] = f
		}
	}
}

// named returns the files and directories that the cluster file can set individually, by key.
func (l *Layout) named() map[string]*string {
	p := &l.PKI
	return map[string]*string{"manifests": &l.Kubelet.Manifests, "etcdLog": &l.Etcd.Log, "ca": &p.CA.Cert, "caKey": &p.CA.Key,
		"etcdCA": &p.EtcdCA.Cert, "etcdCAKey": &p.EtcdCA.Key, "frontProxyCA": &p.FrontProxyCA.Cert, "frontProxyCAKey": &p.FrontProxyCA.Key,
		"serviceAccountKey": &p.SAKey, "serviceAccountPublicKey": &p.SAPub, "etcdClient": &p.EtcdClient.Cert,
		"etcdClientKey": &p.EtcdClient.Key, "apiClient": &p.APIClient.Cert, "apiClientKey": &p.APIClient.Key,
		"encryption": &p.Encryption, "loadBalancer": &l.Nginx.Config, "kubeletKubeconfig": &l.Kubelet.Kubeconfig,
		"kubeletRoot": &l.Kubelet.Data}
}

// moved returns p with everything under Dir moved to dir. Kubeconfigs stay where they are.
func (p PKI) moved(dir string) PKI {
	old := p.Dir
	for _, at := range []*string{&p.Dir, &p.CA.Cert, &p.CA.Key, &p.EtcdCA.Cert, &p.EtcdCA.Key, &p.FrontProxyCA.Cert, &p.FrontProxyCA.Key,
		&p.SAKey, &p.SAPub, &p.Encryption, &p.EtcdClient.Cert, &p.EtcdClient.Key, &p.APIClient.Cert, &p.APIClient.Key} {
		if rest, below := strings.CutPrefix(*at, old); below {
			*at = dir + rest
		}
	}
	return p
}

// RootKubeconfig is where a cluster without kubeadm's admin.conf usually has an administrator's credentials.
const RootKubeconfig = "/root/.kube/config"

// KubeletEdited lists the fields of an adopted kubelet's configuration that quorate has changed.
func (o Own) KubeletEdited() string { return o.Config + "/kubelet-edited" }

// KubeletRollback lists the files to restore, until an adopted kubelet has stayed up with new settings.
func (o Own) KubeletRollback() string { return o.Config + "/kubelet-rollback" }
