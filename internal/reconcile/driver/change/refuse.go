package change

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// refuseLostFlags returns an error if a version of a component would exit because it no longer has one of the flags. The checks
// before an upgrade report those too, but a host may have changed since.
func refuseLostFlags(v model.Component, version, where string, flags edit.Flags) error {
	for _, name := range flags.Names() {
		remains := func(value string) bool { return !release.Migrated(v.String(), name, value) }
		if release.Lost(v.String(), version, strings.ReplaceAll(name, "_", "-")) && slices.ContainsFunc(flags.Get(name), remains) {
			return unknownFlag(v, version, name, where)
		}
	}
	return nil
}

func unknownFlag(v model.Component, version, flag, where string) error {
	return fmt.Errorf("%w: %s %s has no flag --%s and would not start; remove it from %s, then apply again",
		remote.ErrBlocked, v, version, flag, where)
}

// refuseDockershim returns an error if a kubelet uses dockershim, and its new version has none.
func refuseDockershim(from, to string, flags edit.Flags) error {
	if release.NoDockershim.In(from) || !release.NoDockershim.In(to) || flags.One("container-runtime") == "remote" {
		return nil
	}
	return fmt.Errorf("%w: kubelet %s has no dockershim and would not start; replace the node or move it to containerd, then apply again",
		remote.ErrBlocked, to)
}

// CheckFlags returns an error if a component's new version would exit because of a flag in the cluster file or in an adopted manifest.
// ReplaceBinary checks adopted units.
func CheckFlags(ctx context.Context, e remote.Env, r Request) error {
	h := e.Goal.Host(e.ID())
	for _, v := range r.Set {
		from, to := release.Binary(e.Have.At(e.ID()).Components[v].Version), release.Binary(r.Want.Components[v].Version)
		if from == "" || to == "" || release.Series(from) == release.Series(to) || h.Services[v].IsAdopted() {
			continue
		}
		args := e.Goal.File.Spec.Components[v.String()].ExtraArgs
		for _, flag := range slices.Sorted(maps.Keys(args)) {
			if len(args[flag]) > 0 && (release.Lost(v.String(), to, flag) || release.NotYet(v.String(), to, flag)) {
				return unknownFlag(v, to, flag, "spec.components."+v.String()+".extraArgs")
			}
		}
		if h.Services[v].IsPod() && e.Goal.Layout.Origins.AdoptedKubeadm() {
			if err := checkManifest(ctx, e, v, to, h.Services[v]); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkManifest(ctx context.Context, e remote.Env, v model.Component, version string, svc *service.Service) error {
	text, err := e.Host.ReadFile(ctx, svc.Path())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	pod, err := edit.ReadPod(string(text))
	if err != nil {
		return fmt.Errorf("%s of %s: %w", svc.Path(), e.ID(), err)
	}
	return refuseLostFlags(v, version, svc.Path(), slices.DeleteFunc(pod.Flags(), func(f edit.Flag) bool {
		_, overridden := svc.Made.Flags[f.Name]
		return overridden
	}))
}
