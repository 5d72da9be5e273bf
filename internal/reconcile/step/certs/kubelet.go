package certs

import (
	"context"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
)

// reissueKubelet replaces the certificates that a kubelet rotates, if a CA that no longer signs has issued them. A separate step restarts
// the kubelet.
func reissueKubelet(ctx context.Context, e remote.Env, h *goal.Host) error {
	if h.Services[model.Kubelet] == nil {
		return nil
	}
	if err := reissueKubeletServing(ctx, e, h); err != nil || !e.Shared.CA.Replaced(e.KubeletCert) {
		return err
	}
	file, err := remote.KubeletCertificate(e, h)
	if err != nil {
		return err
	}
	if err := remote.Write(ctx, e, []host.File{file}); err != nil {
		return err
	}
	return remote.LinkKubeletCertificate(ctx, e, file, e.Kubelet().ClientPEM)
}

// reissueKubeletServing does so for the serving certificate that it has requested with serverTLSBootstrap. A new request would need
// approval.
func reissueKubeletServing(ctx context.Context, e remote.Env, h *goal.Host) error {
	if !e.Shared.Replaced(e.KubeletServing) {
		return nil
	}
	current := e.Kubelet().ServerPEM()
	if err := checkWorkerCerts(*e.Shared, h, map[string]clone.File{current: {Text: e.KubeletServing}}); err != nil {
		return err
	}
	cert, key, err := e.Shared.Like(e.KubeletServing, pki.Same, time.Now())
	if err != nil {
		return err
	}
	return remote.WriteKubeletServing(ctx, e, cert, key)
}
