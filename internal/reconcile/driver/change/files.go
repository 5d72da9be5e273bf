package change

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
)

// InstallFiles validates the rendered files in a staging directory, stops the conflicting components, and installs the files and binaries.
func InstallFiles(ctx context.Context, e remote.Env, r Request) error {
	h, services := e.Goal.Host(e.ID()), r.services(e)
	// Validating a service that reloads needs its copies. None of them is of a file that is written here.
	reload := lists.Where(services, func(svc *service.Service) bool { return svc.Reload })
	if err := service.MakeCopies(ctx, e.Host, reload); err != nil {
		return err
	}
	if err := verify(ctx, e, services); err != nil {
		return err
	}
	var files []host.File
	for _, v := range r.Set {
		more, err := firstStartFiles(ctx, e, v)
		if err != nil {
			return err
		}
		files = append(files, more...)
	}
	if slices.Contains(r.Set, model.Kubelet) {
		conf, err := remote.WithoutExpiredCert(ctx, e, h)
		if err != nil {
			return err
		}
		files = append(files, conf...)
	}
	for _, svc := range services {
		files = append(files, svc.Rendered()...)
	}
	if err := remote.StopServices(ctx, e, r.Conflicts); err != nil {
		return fmt.Errorf("stop conflicting services: %w", err)
	}
	if err := switchBinaries(ctx, e, r); err != nil {
		return err
	}
	// Before the units are written, because nothing would propose the step again after that.
	running := Request{Set: lists.Where(r.Outdated(e), e.Have.At(e.ID()).Runs)}
	if err := service.AdjustOOMScores(ctx, e.Host, h.Inputs.Layout, running.services(e)); err != nil {
		return err
	}
	if err := remote.Write(ctx, e, files); err != nil {
		return err
	}
	return service.MakeCopies(ctx, e.Host, lists.Without(services, reload))
}

// verify validates the files with the real binaries, in a staging directory.
func verify(ctx context.Context, e remote.Env, services []*service.Service) error {
	var staged []host.File
	var checks [][]string
	dir := path.Join(e.Goal.Layout.Own.Stage, services[0].Name)
	for _, svc := range services {
		for _, f := range svc.Rendered() {
			f.Path = dir + f.Path
			staged = append(staged, f)
		}
		checks = append(checks, svc.Verify...)
	}
	if len(checks) == 0 {
		return nil
	}
	if _, err := remote.Sh(ctx, e, "clear the staging directory", `rm -rf "$1"`, dir); err != nil {
		return err
	}
	if _, err := e.Host.WriteFiles(ctx, staged); err != nil {
		return err
	}
	for _, argv := range mergeChecks(checks) {
		for i := range argv {
			argv[i] = strings.ReplaceAll(argv[i], "{}", dir)
		}
		_, err := e.Host.Run(ctx, host.Cmd{Args: argv})
		if without := service.Lenient(argv, err); without != nil {
			_, err = e.Host.Run(ctx, host.Cmd{Args: without})
		}
		if _, ran := errors.AsType[*host.ExitError](err); ran {
			return fmt.Errorf("the rendered files failed validation, so nothing was changed: %w", err)
		} else if err != nil {
			return fmt.Errorf("could not validate the rendered files, so nothing was changed: %w", err)
		}
	}
	_, err := remote.Sh(ctx, e, "clear the staging directory", `rm -rf "$1"`, dir)
	return err
}

// mergeChecks merges the systemd-analyze checks of several units into one call, because it takes longer to start than to check.
func mergeChecks(checks [][]string) [][]string {
	var out [][]string
	for _, c := range checks {
		i := slices.IndexFunc(out, func(o []string) bool {
			return len(o) > 2 && len(c) > 2 && slices.Equal(o[:2], c[:2]) && strings.HasSuffix(o[0], "systemd-analyze")
		})
		if i >= 0 {
			out[i] = append(out[i], c[2:]...)
		} else {
			out = append(out, slices.Clone(c))
		}
	}
	return out
}

// firstStartFiles returns the files that a component needs only for its first start.
func firstStartFiles(ctx context.Context, e remote.Env, v model.Component) ([]host.File, error) {
	switch h := e.Goal.Host(e.ID()); v {
	case model.Etcd:
		return bootstrapFile(ctx, e, h)
	case model.Kubelet:
		lost, err := rejoinFiles(ctx, e, h)
		if err != nil {
			return nil, err
		}
		cert, err := remote.FirstKubeletCertificate(ctx, e, h)
		return append(cert, lost...), err
	}
	return nil, nil
}

// bootstrapFile returns the initial cluster settings for a member without data, in a file that does not survive a reboot. A manifest from
// kubeadm contains those settings itself.
func bootstrapFile(ctx context.Context, e remote.Env, h *goal.Host) ([]host.File, error) {
	if e.Have.Hosts[e.ID()].Etcd.Data.Is(true) || h.Services[model.Etcd].Made != nil {
		return nil, nil
	}
	state, members, err := InitialCluster(ctx, e, h)
	if err != nil {
		return nil, err
	}
	return []host.File{etcd.BootstrapFile(e.Goal.Layout.Etcd, state, members)}, nil
}

// SetOverridesAside moves aside the drop-ins of services that are crash looping. If a service works with its drop-ins, they are the
// user's choice.
func SetOverridesAside(ctx context.Context, e remote.Env, r Request) error {
	services := r.services(e)
	for i, v := range r.Set {
		if !e.CrashLooping(v) {
			continue
		}
		moved, err := service.SetOverridesAside(ctx, e.Host, *services[i])
		if err != nil {
			return err
		}
		for _, m := range moved {
			e.Say("%s: %s fails to run with the drop-in %s, which is moved aside", e.ID(), v, m.From)
			e.Keep(m.From, m.To)
		}
	}
	return nil
}
