package unit

import (
	"context"
	_ "embed"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
)

// Apply writes the files of units. It then starts, restarts or reloads each as needed, without waiting for it.
func Apply(ctx context.Context, e remote.Env, r change.Request) error {
	return change.InOrder(ctx, e, r, prunePullSettings, change.InstallFiles, change.SetOverridesAside, shareAddresses, dropTunnel,
		change.RestartWithPods, change.Start)
}

//go:embed prunepulls.sh
var prunePulls string

// prunePullSettings removes the mirrors and the proxy that are no longer in the cluster file.
func prunePullSettings(ctx context.Context, e remote.Env, r change.Request) error {
	const v = model.Containerd
	h := e.Goal.Host(e.ID())
	if !slices.Contains(r.Set, v) || e.Goal.Layout.Origins.Adopted() || h.Inputs.OwnRuntime || e.Have.At(e.ID()).Components[v].Disk.Is("") {
		return nil
	}
	var wanted []string
	for _, f := range h.Services[v].Files {
		wanted = append(wanted, f.Path)
	}
	_, err := remote.Sh(ctx, e, "remove outdated image pull settings", e.Goal.Layout.Script(prunePulls), wanted...)
	return err
}

//go:embed sockets.sh
var giveSockets string

// shareAddresses lets a load balancer bind the same addresses as one of another kind that root started, such as HAProxy. Linux allows
// that only if the sockets have the same owner, which chown can change.
func shareAddresses(ctx context.Context, e remote.Env, r change.Request) error {
	at, have := e.Goal.Layout, e.Have.At(e.ID())
	for _, v := range r.Set {
		if !slices.Contains(model.LocalLBs, v) {
			continue
		}
		for _, old := range model.Balancers {
			if old == v || !have.Runs(old) {
				continue
			}
			if _, err := remote.Sh(ctx, e, "share the load balancer's ports", giveSockets, at.Service(old), at.User(v)); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropTunnel deletes the VXLAN link of a host that moves, because the link keeps its local address. The pod network then creates a new one.
func dropTunnel(ctx context.Context, e remote.Env, r change.Request) (err error) {
	const v = model.PodNetwork
	have := e.Have.At(e.ID())
	if have.Move.Active() && slices.Contains(r.Set, v) && !model.Same(have.Components[v].Running, r.Want.Components[v].Running) {
		_, err = remote.Sh(ctx, e, "delete "+component.TunnelLink, `ip link delete "$1" 2>/dev/null || true`, component.TunnelLink)
	}
	return err
}
