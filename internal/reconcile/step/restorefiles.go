package step

import (
	"context"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// storeKubeadm writes KubeadmCopy, so that apply can finish the restore without the snapshot.
func storeKubeadm(ctx context.Context, e remote.Env) error {
	if e.Goal.Recovery == nil || e.Goal.Recovery.Kubeadm == nil {
		return nil
	}
	return remote.Write(ctx, e, []host.File{{Path: remote.KubeadmCopy(e), Content: e.Goal.Recovery.Kubeadm, Mode: 0o600, Secret: true}})
}
