package kubeconfig

import (
	"context"
	"fmt"
	"path"

	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
)

// Credentials returns the CA, client certificate and key of the current context of a kubeconfig on a host, whether it embeds them or
// names their files.
func Credentials(ctx context.Context, h host.Host, file string) (ca, cert, key []byte, err error) {
	text, err := h.ReadFile(ctx, file)
	if err != nil {
		return nil, nil, nil, err
	}
	conf, err := clientcmd.Load(text)
	if err != nil {
		return nil, nil, nil, fmt.Errorf("read %s: %w", file, err)
	}
	cluster, user, whole := Current(conf)
	if !whole {
		return nil, nil, nil, fmt.Errorf("%s has no complete context", file)
	}
	read := func(data []byte, named string) []byte {
		if err == nil && len(data) == 0 && named != "" {
			data, err = h.ReadFile(ctx, edit.Resolve(path.Dir(file), named))
		}
		return data
	}
	ca = read(cluster.CertificateAuthorityData, cluster.CertificateAuthority)
	cert, key = read(user.ClientCertificateData, user.ClientCertificate), read(user.ClientKeyData, user.ClientKey)
	return ca, cert, key, err
}
