package component

import (
	"fmt"
	"path"
	"slices"

	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki/kubeconfig"
)

// byPath returns a component's kubeconfig, which refers to the certificate files instead of embedding them. client-go reloads such files,
// so a renewed certificate needs no restart (rest.TLSClientConfig.CertFile).
func (c Inputs) byPath(path, server, cert string) (service.File, error) {
	keys := c.Layout.PKI
	return written(path, kubeconfig.Entry{Cluster: c.Cluster, User: cert, Context: cert, Server: server,
		CAPath: keys.CA.Cert, CertPath: keys.Leaf(cert).Cert, KeyPath: keys.Leaf(cert).Key})
}

func written(path string, e kubeconfig.Entry) (service.File, error) {
	text, err := once(source{kind: "kubeconfig", value: fmt.Sprintf("%+v", e)}, func() ([]byte, error) { return clientcmd.Write(*e.Config()) })
	if err != nil {
		return service.File{}, fmt.Errorf("write %s: %w", path, err)
	}
	return service.File{File: host.File{Path: path, Content: text, Mode: 0o600}}, nil
}

// kubeletKubeconfig returns exactly the file that a kubelet writes after TLS bootstrapping (pkg/kubelet/certificate/bootstrap:
// writeKubeconfigFromBootstrapping). Changing a node's endpoint therefore takes a new file and a restart, but no new certificate.
func (c Inputs) kubeletKubeconfig() (service.File, error) {
	return written(c.Layout.Kubelet.Kubeconfig, kubeconfig.Entry{Cluster: "default-cluster", User: "default-auth", Context: "default-context",
		Namespace: "default", Server: c.server(), CAPath: c.Layout.PKI.CA.Cert,
		CertPath: c.Layout.Kubelet.ClientPEM, KeyPath: c.Layout.Kubelet.ClientPEM})
}

// KubeletClientFiles returns the file with a kubelet's first client certificate and key, and the path of the symlink to it, which the
// kubelet updates when it rotates the certificate (client-go util/certificate: FileStore).
func KubeletClientFiles(at layout.Kubelet, certPEM, keyPEM []byte) (first host.File, link string) {
	return host.File{Path: path.Dir(at.ClientPEM) + "/kubelet-client-first.pem", Content: slices.Concat(certPEM, keyPEM), Mode: 0o600,
		Secret: true}, at.ClientPEM
}
