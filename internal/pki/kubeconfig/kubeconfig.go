package kubeconfig

import (
	"fmt"

	"k8s.io/client-go/tools/clientcmd"
	api "k8s.io/client-go/tools/clientcmd/api"
)

// Entry describes a kubeconfig with one cluster, user and context.
type Entry struct {
	Cluster, User, Context, Namespace string
	Server, serverName                string // serverName, if set, is verified instead of the server's host
	CAPath, CertPath, KeyPath         string
	CA, cert, key                     []byte
}

func (e Entry) Config() *api.Config {
	c := api.NewConfig()
	c.Clusters[e.Cluster] = &api.Cluster{Server: e.Server, TLSServerName: e.serverName, CertificateAuthority: e.CAPath,
		CertificateAuthorityData: e.CA}
	c.AuthInfos[e.User] = &api.AuthInfo{ClientCertificate: e.CertPath, ClientKey: e.KeyPath,
		ClientCertificateData: e.cert, ClientKeyData: e.key}
	c.Contexts[e.Context] = &api.Context{Cluster: e.Cluster, AuthInfo: e.User, Namespace: e.Namespace}
	c.CurrentContext = e.Context
	return c
}

// User is a user with a client certificate. ServerName is the name to verify in the server's certificate, if it differs from the
// address. Namespace is kubectl's default namespace.
type User struct {
	Cluster, User, Server, ServerName, Namespace string
	CA, Cert, Key                                []byte // PEM
}

// Kubeconfig returns a self-contained kubeconfig for a person. Entries are named after the cluster and the user, so that many
// clusters can share a file.
func Kubeconfig(cluster, user, server string, caPEM, certPEM, keyPEM []byte) ([]byte, error) {
	return Write(User{Cluster: cluster, User: user, Server: server, CA: caPEM, Cert: certPEM, Key: keyPEM})
}

// Write is Kubeconfig with all options.
func Write(p User) ([]byte, error) {
	name := p.User + "@" + p.Cluster
	text, err := clientcmd.Write(*Entry{Cluster: p.Cluster, User: name, Context: name, Namespace: p.Namespace, Server: p.Server,
		serverName: p.ServerName, CA: p.CA, cert: p.Cert, key: p.Key}.Config())
	if err != nil {
		return nil, fmt.Errorf("write kubeconfig of %s: %w", p.Cluster, err)
	}
	return text, nil
}
