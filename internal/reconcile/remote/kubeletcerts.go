package remote

import (
	"context"
	"path"
	"slices"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/component"
)

// FirstKubeletCertificate issues a client certificate for a kubelet that has none; the kubelet then rotates it. A bootstrap token would be
// valid for any node name, and a kubelet that starts before its API server could not use it.
func FirstKubeletCertificate(ctx context.Context, e Env, h *goal.Host) ([]host.File, error) {
	if e.Joined {
		return nil, nil
	}
	first, err := KubeletCertificate(e, h)
	if err != nil {
		return nil, err
	}
	// Kubernetes does not approve requests for serving certificates, and kubectl logs and exec would fail until someone does.
	serving, err := pki.First(e.KubeletServing)
	expired := err == nil && time.Now().After(serving.NotAfter)
	missing := h.Inputs.Spec.KubeletConfiguration["serverTLSBootstrap"] == true && len(e.KubeletServing) == 0
	if expired || missing {
		if err := IssueKubeletServing(ctx, e, h, e.Kubelet().ServerPEM()); err != nil {
			return nil, err
		}
	}
	return []host.File{first}, LinkKubeletCertificate(ctx, e, first, e.Kubelet().ClientPEM)
}

func WriteKubeletServing(ctx context.Context, e Env, cert, key []byte) error {
	return writeKubeletServing(ctx, e, cert, key, e.Kubelet().ServerPEM())
}

// IssueKubeletServing issues a serving certificate, and points the kubelet's link for its current one to it.
func IssueKubeletServing(ctx context.Context, e Env, h *goal.Host, link string) error {
	serving := pki.KubeletServing(h.Node)
	serving.Algorithm = h.Inputs.Spec.PKI.KeyAlgorithm
	cert, key, err := pki.Issue(*e.Shared, serving, time.Now())
	if err != nil {
		return err
	}
	return writeKubeletServing(ctx, e, cert, key, link)
}

func writeKubeletServing(ctx context.Context, e Env, cert, key []byte, current string) error {
	file := host.File{Path: path.Join(path.Dir(current), "kubelet-server-quorate.pem"), Content: slices.Concat(cert, key), Mode: 0o600,
		Secret: true}
	if err := Write(ctx, e, []host.File{file}); err != nil {
		return err
	}
	return LinkKubeletCertificate(ctx, e, file, current)
}

// KubeletCertificate issues a client certificate for a host's kubelet.
func KubeletCertificate(e Env, h *goal.Host) (host.File, error) {
	if e.Shared == nil {
		return host.File{}, ErrNoKeys
	}
	const lifetime = 365 * 24 * time.Hour
	cert, key, err := pki.UserClient(*e.Shared, "system:node:"+h.Node.Name, []string{"system:nodes"}, lifetime, time.Now())
	file, _ := component.KubeletClientFiles(e.Kubelet(), cert, key)
	return file, err
}

// LinkKubeletCertificate points one of the kubelet's links for its current certificates to a file.
func LinkKubeletCertificate(ctx context.Context, e Env, file host.File, link string) error {
	_, err := Sh(ctx, e, "link "+link, `mkdir -p -m 755 "${2%/*}"; ln -sfn "${1##*/}" "$2"`, file.Path, link)
	return err
}
