package kubeadmpod

import (
	"context"
	_ "embed"
	"fmt"
	"path"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// Apply brings kubeadm's manifests to the desired state, and restarts their pods.
func Apply(ctx context.Context, e remote.Env, r change.Request) error {
	return change.InOrder(ctx, e, r, change.InstallFiles, change.HoldKubelet, change.HastenKubelet, writeManifests, change.SetOverridesAside,
		change.RestartWithPods, change.Start)
}

// writeManifests edits an existing manifest if only its flags and image differ. Otherwise it is backed up, and kubeadm rewrites the whole
// file, which drops any manual additions.
func writeManifests(ctx context.Context, e remote.Env, r change.Request) error {
	h := e.Goal.Host(e.ID())
	for _, v := range r.Outdated(e) {
		if !h.Services[v].IsPod() {
			continue
		}
		enough, err := amend(ctx, e, h, v)
		if err == nil && !enough {
			err = change.GenerateManifest(ctx, e, r, v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// amend prepares the user's additions to a pod, and edits its manifest if only its flags and image differ.
func amend(ctx context.Context, e remote.Env, h *goal.Host, v model.Component) (enough bool, err error) {
	have, svc := e.Have.At(e.ID()), h.Services[v]
	if have.Components[v].Disk.Is("") && !have.Move.Begun && len(svc.Files)+len(svc.Made.Sources) == 0 {
		return false, nil
	}
	if err := prepareAdditions(ctx, e, svc); err != nil {
		return false, err
	}
	if v != model.Etcd || have.Etcd.Data.Is(true) { // a member without data needs new initial cluster flags
		if enough, err = change.EditManifest(ctx, e, svc); enough || err != nil {
			return enough, err
		}
	}
	return false, backUpManifest(ctx, e, v)
}

// backUpManifest backs up an existing manifest before kubeadm overwrites it.
func backUpManifest(ctx context.Context, e remote.Env, v model.Component) error {
	at := component.ManifestPath(e.Goal.Layout, v)
	kept, err := remote.Sh(ctx, e, "back up "+at, `[ -e "$1" ] || exit 0
d=$2/$(date -u +%Y%m%dT%H%M%SZ)${1%/*}; mkdir -p -m 700 "$2" && mkdir -p "$d" && cp -p "$1" "$d/" && echo "$d/${1##*/}"`,
		at, e.Goal.Layout.Own.Kept)
	if err == nil && kept != "" {
		e.Keep(at, kept)
	}
	return err
}

//go:embed patches.sh
var movePatchesScript string

// prepareAdditions checks that the sources of the user's volumes exist. It also moves aside the component's patches that are no longer
// desired, because kubeadm applies every patch that it finds.
func prepareAdditions(ctx context.Context, e remote.Env, svc *service.Service) error {
	wanted := lists.Map(svc.Files, func(f service.File) string { return path.Base(f.Path) })
	out, err := remote.Sh(ctx, e, "move old patches aside", movePatchesScript,
		e.Goal.Layout.Kubelet.Patches, e.Goal.Layout.Own.Kept, svc.Name, strings.Join(wanted, " "))
	if err != nil {
		return err
	}
	for line := range strings.Lines(out) {
		if from, to, ok := strings.Cut(strings.TrimSpace(line), "\t"); ok {
			e.Keep(from, to)
		}
	}
	if len(svc.Made.Sources) == 0 {
		return nil
	}
	missing, err := remote.Sh(ctx, e, "check the volumes' sources", remote.AbsentScript, svc.Made.Sources...)
	if err == nil && missing != "" {
		err = fmt.Errorf("%s does not exist on %s, so its pod would never start; create it, or set pathType: "+
			"DirectoryOrCreate (spec.components.%s.extraVolumes); nothing was changed", strings.Join(strings.Fields(missing), ", "), e.ID(),
			svc.Name)
	}
	return err
}
