package editpod

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
)

// Apply edits the manifests of adopted static pods, and restarts them. One that only has to reread its keys keeps its manifest.
func Apply(ctx context.Context, e remote.Env, r change.Request) error {
	rereading := lists.Where(r.Set, func(v model.Component) bool { return onlyRereads(e, r, v) })
	for _, v := range rereading {
		if err := restartForKeys(ctx, e, r, v); err != nil {
			return err
		}
	}
	if r.Set = lists.Without(r.Set, rereading); len(r.Set) == 0 {
		return nil
	}
	return change.InOrder(ctx, e, r, change.InstallFiles, change.HoldKubelet, change.HastenKubelet, editManifests, change.SetOverridesAside,
		restartGated, change.Start)
}

func editManifests(ctx context.Context, e remote.Env, r change.Request) error {
	h := e.Goal.Host(e.ID())
	for _, v := range r.Outdated(e) {
		if !h.Services[v].IsPod() {
			continue
		}
		exists, err := editManifest(ctx, e, r, h, v, h.Services[v])
		if err == nil && !exists {
			err = change.GenerateManifest(ctx, e, r, v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// restartGated keeps new connections away from an API server that restarts together with its etcd member or its kubelet.
func restartGated(ctx context.Context, e remote.Env, r change.Request) error {
	if !slices.Contains(r.Pods, model.APIServer) || r.Set[0] == model.APIServer {
		return change.RestartWithPods(ctx, e, r)
	}
	if err := remote.GatePod(ctx, e); err != nil {
		return err
	}
	if err := change.RestartWithPods(ctx, e, r); err != nil {
		return err
	}
	return remote.AwaitGate(ctx, e)
}
