package step

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
)

func (s Run) Do(ctx context.Context, e remote.Env) error {
	if err := s.etcdSettled(ctx, e); err != nil {
		return err
	}
	if s.saves {
		if err := saveBefore(ctx, e); err != nil {
			return err
		}
	}
	if have := e.Have.Hosts[s.ID]; slices.Contains(s.Set, model.Kubelet) && unregistered(&have, s.Want, model.Kubelet) {
		if err := remote.RegisterNode(ctx, e); err != nil {
			return err
		}
	}
	if err := s.refreshControllers(ctx, e); err != nil {
		return err
	}
	if err := s.prepareProxy(ctx, e); err != nil {
		return err
	}
	if err := s.releaseKubeVIP(ctx, e); err != nil {
		return err
	}
	defer s.drainMember(ctx, e)()
	return applyRequest(ctx, e, s.request(e.Have.At(s.ID)))
}

// request tells the drivers what the step has planned.
func (s Run) request(have *model.Host) Request {
	restarts := lists.Where(s.Set, func(v model.Component) bool { return turns(have, s.Want, v) })
	return Request{Want: s.Want, Set: s.Set, Conflicts: halted(have, s.Want, s.Set), Restarts: restarts, Pods: s.anew}
}

// renderUnits writes the files of units. It then starts, restarts or reloads each as needed, without waiting for it.
func renderUnits(ctx context.Context, e remote.Env, r Request) error {
	return InOrder(ctx, e, r, installFiles, setOverridesAside, shareAddresses, dropTunnel, restartWithPods, startJobs)
}

// installFiles validates the rendered files in a staging directory, stops the conflicting components, and installs the files and binaries.
func installFiles(ctx context.Context, e remote.Env, r Request) error {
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
	for _, svc := range services {
		files = append(files, svc.Rendered()...)
	}
	if err := remote.StopServices(ctx, e, r.Conflicts); err != nil {
		return fmt.Errorf("stop conflicting services: %w", err)
	}
	if err := movePrograms(ctx, e, r); err != nil {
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

// startJobs starts, restarts or reloads the components whose files are written, except for those that restartWithPods has restarted.
func startJobs(ctx context.Context, e remote.Env, r Request) error {
	have := e.Have.At(e.ID())
	var jobs []service.Job
	for i, svc := range r.services(e) {
		v := r.Set[i]
		running := have.Components[v].Running
		action := svc.After(running.Not(""), model.Same(running, r.Want.Components[v].Running))
		switch {
		case len(r.Pods) > 0 && (i == 0 || r.Want.Components[v].Pod):
			action = service.Keep
		case slices.Contains(r.Restarts, v):
			action = service.Restart
		case action == service.Restart && running.Is(""):
			action = service.Start
		}
		jobs = append(jobs, service.Job{Service: *svc, Change: action})
	}
	err := service.Apply(ctx, e.Host, jobs)
	// Wait only now: the job would take an API server that has already started with its new manifest for the old one, and stop it.
	if api := model.APIServer; err == nil && slices.Contains(r.Set, api) && r.Want.Components[api].Pod && have.Runs(api) {
		return remote.AwaitGate(ctx, e)
	}
	return err
}

// setOverridesAside moves aside the drop-ins of services that are crash looping. If a service works with its drop-ins, they are the
// user's choice.
func setOverridesAside(ctx context.Context, e remote.Env, r Request) error {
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
	for _, argv := range join(checks) {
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

// join merges the systemd-analyze checks of several units into one call, because it takes longer to start than to check.
func join(checks [][]string) [][]string {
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
		return remote.FirstKubeletCertificate(ctx, e, h)
	}
	return nil, nil
}

// Diagnose collects the host's diagnostics for services that do not come up.
func (s Run) Diagnose(ctx context.Context, e remote.Env) string {
	var b strings.Builder
	s.eachDiagnosis(ctx, e, func(v model.Component, text string) { fmt.Fprintf(&b, "%s on %s: %s\n", v, s.ID, text) })
	return b.String()
}

func (s Run) eachDiagnosis(ctx context.Context, e remote.Env, use func(model.Component, string)) {
	h, err := e.Desired(s.ID)
	if err != nil {
		return
	}
	for _, v := range s.Set {
		if h.Services[v] == nil {
			continue
		}
		if out, err := service.Diagnose(ctx, e.Host, *h.Services[v]); err == nil && out != "" {
			use(v, out)
		}
	}
}
