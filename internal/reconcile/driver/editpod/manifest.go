package editpod

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
)

const forceNew = "force-new-cluster"

// editManifest edits an adopted manifest to match the goal: the current one, or one that was moved aside to stop or restart its pod.
// It returns false if there is neither, and kubeadm then writes one.
func editManifest(ctx context.Context, e remote.Env, r change.Request, h *goal.Host, v model.Component,
	svc *service.Service) (bool, error) {
	aside := path.Join(e.Goal.Layout.Own.Stopped, path.Base(svc.Path()))
	text, err := e.Host.ReadFile(ctx, svc.Path())
	if errors.Is(err, fs.ErrNotExist) {
		text, err = e.Host.ReadFile(ctx, aside)
	}
	if errors.Is(err, fs.ErrNotExist) {
		aside = service.HiddenManifest(svc.Path())
		text, err = e.Host.ReadFile(ctx, aside)
	}
	if errors.Is(err, fs.ErrNotExist) || err == nil && strings.TrimSpace(string(text)) == "" {
		return false, nil
	} else if err != nil {
		return false, err
	}
	pod, err := edit.ReadPod(string(text))
	if err == nil {
		pod, err = service.SetImage(pod, v.String(), service.Retagged(pod.Image(), svc.Made.Image))
	}
	for _, flag := range slices.Sorted(maps.Keys(svc.Made.Flags)) {
		if err == nil {
			pod, err = pod.Set(flag, service.Each(svc.Made.Flags[flag])...)
		}
	}
	if err == nil && v == model.APIServer && e.Goal.Layout.Origins.EtcdBesidePods() {
		pod, err = pod.Set("etcd-servers", strings.Join(change.EtcdServers(e, r, pod.Flags().List("etcd-servers")), ","))
	}
	if err == nil && v == model.APIServer {
		pod, err = change.WithEncryption(e, e.ID(), pod)
	}
	if err == nil && v == model.Etcd && pod.Flags().Has(forceNew) { // left from a manual recovery; it would remove the other members
		pod, err = pod.Set(forceNew)
	}
	if err == nil && v == model.Etcd && !e.Have.Hosts[e.ID()].Etcd.Data.Is(true) {
		pod, err = setInitialCluster(ctx, e, h, pod)
	}
	if err != nil {
		return false, fmt.Errorf("%s of %s: %w", svc.Path(), e.ID(), err)
	}
	have := e.Have.At(e.ID())
	if v == model.APIServer && have.Move.Begun && !have.Move.Gone && !have.Runs(v) {
		if err := remote.GatePod(ctx, e); err != nil {
			return false, err
		}
	}
	restarts := v == model.APIServer && have.Runs(v) && pod.Text() != string(text)
	if err := writeManifest(ctx, e, r, host.File{Path: svc.Path(), Content: []byte(pod.Text()), Mode: 0o600}, restarts); err != nil {
		return false, err
	}
	// A kubelet that has not reached its API server since it started never releases a terminated static pod, and starts no other pod of
	// that name. After the restart, it must have run for a second to count as up.
	again := ""
	mayIgnore := !have.Ready.Is(true) || change.KubeletMayIgnore(have, r.Want, v)
	if mayIgnore && len(r.Pods) == 0 {
		again = e.Goal.Layout.Service(model.Kubelet)
	}
	_, err = remote.Sh(ctx, e, "restore the manifest", `rm -f "$1"; [ -z "$2" ] || { systemctl restart "$2"; sleep 1; }`, aside, again)
	return true, err
}

// writeManifest writes an adopted static pod's manifest. If that restarts an API server, new connections go to the others meanwhile,
// and the caller must call AwaitGate.
func writeManifest(ctx context.Context, e remote.Env, r change.Request, manifest host.File, restartsAPI bool) error {
	if restartsAPI {
		if err := remote.GatePod(ctx, e); err != nil {
			return err
		}
	}
	if err := remote.Write(ctx, e, []host.File{manifest}); err != nil || !restartsAPI || len(r.Pods) > 0 {
		return err // RestartWithPods stops the server, and waits for the gate
	}
	_, err := remote.Sh(ctx, e, "wait for the old API server to exit", e.Goal.Layout.Script(remote.LingerScript))
	return err
}

// setInitialCluster sets the initial cluster flags of a member without data.
func setInitialCluster(ctx context.Context, e remote.Env, h *goal.Host, pod edit.Pod) (edit.Pod, error) {
	state, members, err := change.InitialCluster(ctx, e, h)
	if err != nil {
		return pod, err
	}
	if pod, err = pod.Set("initial-cluster", etcd.InitialCluster(e.Goal.Layout.Etcd, members)); err != nil {
		return pod, err
	}
	if pod, err = pod.Set("name", h.Node.Name); err != nil { // as in that list
		return pod, err
	}
	return pod.Set("initial-cluster-state", string(state))
}
