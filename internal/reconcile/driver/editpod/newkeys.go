package editpod

import (
	"context"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
)

// onlyRereads reports whether a static pod is as desired, except that its keys have changed since it started.
func onlyRereads(e remote.Env, r change.Request, v model.Component) bool {
	is, want := e.Have.Hosts[e.ID()].Components[v], r.Want.Components[v]
	return want.Pod && is.HasOlderKeys() && model.Same(is.Disk, want.Disk) && len(r.Pods) == 0
}

// restartForKeys restarts a static pod of an adopted cluster, whose hosts may lack crictl. It ends the process, and the kubelet starts
// it again. An API server that needs the flag for its first encryption key gets a new manifest instead.
func restartForKeys(ctx context.Context, e remote.Env, r change.Request, v model.Component) error {
	svc := e.Goal.Host(e.ID()).Services[v]
	if v != model.APIServer {
		_, err := remote.ShDetached(ctx, e, "restart "+svc.Name, "restart-"+v.String(),
			e.Goal.Layout.Script(service.Workloads+remote.RestartPodScript),
			svc.Name)
		return err
	}
	text, err := e.Host.ReadFile(ctx, svc.Path())
	if err != nil {
		return err
	}
	pod, err := edit.ReadPod(string(text))
	if err == nil {
		pod, err = change.WithEncryption(e, e.ID(), pod)
	}
	if err != nil {
		return fmt.Errorf("%s of %s: %w", svc.Path(), e.ID(), err)
	}
	if pod.Text() != string(text) {
		if err := writeManifest(ctx, e, r, host.File{Path: svc.Path(), Content: []byte(pod.Text()), Mode: 0o600}, true); err != nil {
			return err
		}
		return remote.AwaitGate(ctx, e)
	}
	if err := remote.GatePod(ctx, e); err != nil {
		return err
	}
	_, err = remote.ShDetached(ctx, e, "restart "+svc.Name, "restart-apiserver",
		e.Goal.Layout.Script(remote.LingerScript+"\n"+remote.RestartPodScript+component.AwaitGate), svc.Name)
	return err
}
