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
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

func (s Run) Do(ctx context.Context, e Env) error {
	if err := s.etcdSettled(ctx, e); err != nil {
		return err
	}
	if s.saves {
		if err := saveBefore(ctx, e); err != nil {
			return err
		}
	}
	if have := e.Have.Hosts[s.ID]; slices.Contains(s.Set, model.Kubelet) && unregistered(&have, s.Want, model.Kubelet) {
		if err := register(ctx, e); err != nil {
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
	// How a component is written depends on its origin.
	units, rendered := s, s
	units.Set, rendered.Set = nil, nil
	for _, v := range s.Set {
		switch {
		case e.Goal.Layout.Origins.Cloned(v):
			units.Set = append(units.Set, v)
		case v == model.Nginx && e.Goal.Host(s.ID).Inputs.Proxy == component.AdoptedProxy:
			if err := s.updateProxy(ctx, e); err != nil {
				return err
			}
		case e.Goal.Layout.Origins.AdoptedKubeadm() && s.onlyRereads(e, v):
			if err := s.restartFoundPod(ctx, e, v); err != nil {
				return err
			}
		default:
			rendered.Set = append(rendered.Set, v)
		}
	}
	if err := units.editUnits(ctx, e); err != nil || len(rendered.Set) == 0 {
		return err
	}
	return rendered.render(ctx, e)
}

// render validates the files in a staging directory and installs them. It then starts, restarts or reloads each service as needed,
// without waiting for it.
func (s Run) render(ctx context.Context, e Env) error {
	h, err := s.goal(e)
	if err != nil {
		return err
	}
	var services []*service.Service
	for _, v := range s.Set {
		if h.Services[v] == nil {
			return fmt.Errorf("according to the file, %s does not run %s", s.ID, v)
		}
		services = append(services, h.Services[v])
	}
	// Validating a service that reloads needs its copies. None of them is of a file that this step writes.
	reload := lists.Where(services, func(svc *service.Service) bool { return svc.Reload })
	if err := service.MakeCopies(ctx, e.Host, reload); err != nil {
		return err
	}
	if err := s.verify(ctx, e, services); err != nil {
		return err
	}
	files, err := s.once(ctx, e, h)
	if err != nil {
		return err
	}
	for _, svc := range services {
		files = append(files, svc.Rendered()...)
	}
	have := e.Have.Hosts[s.ID]
	if err := stopServices(ctx, e, halted(&have, s.Want, s.Set)); err != nil {
		return fmt.Errorf("stop conflicting services: %w", err)
	}
	if err := s.movePrograms(ctx, e, h, &have); err != nil {
		return err
	}
	// Before the units are written, because nothing would propose this step again after that.
	if err := service.AdjustOOMScores(ctx, e.Host, h.Inputs.Layout, s.outdated(&have, services)); err != nil {
		return err
	}
	if err := write(ctx, e, files); err != nil {
		return err
	}
	if err := service.MakeCopies(ctx, e.Host, lists.Without(services, reload)); err != nil {
		return err
	}
	if err := s.holdKubelet(ctx, e); err != nil {
		return err
	}
	if err := s.hastenKubelet(ctx, e); err != nil {
		return err
	}
	if err := s.makePods(ctx, e, h, services); err != nil {
		return err
	}
	if err := s.setOverridesAside(ctx, e, services); err != nil {
		return err
	}
	if err := s.shareAddresses(ctx, e, have); err != nil {
		return err
	}
	if err := s.dropTunnel(ctx, e, &have); err != nil {
		return err
	}
	return s.start(ctx, e, s.jobs(&have, services))
}

// start runs the jobs. If static pods restart with the first one, it restarts them together.
func (s Run) start(ctx context.Context, e Env, jobs []service.Job) error {
	if len(s.anew) > 0 {
		if err := s.restartWithPods(ctx, e); err != nil {
			return err
		}
		for i, v := range s.Set {
			if i == 0 || s.Want.Components[v].Pod {
				jobs[i].Change = service.Keep
			}
		}
	}
	err := service.Apply(ctx, e.Host, jobs)
	// Wait only now: the job would take an API server that has already started with its new manifest for the old one, and stop it.
	if api := model.APIServer; err == nil && slices.Contains(s.Set, api) && s.Want.Components[api].Pod && e.Have.At(s.ID).Runs(api) {
		return awaitGate(ctx, e)
	}
	return err
}

// jobs returns the action that each service needs once its files are written.
func (s Run) jobs(have *model.Host, services []*service.Service) (out []service.Job) {
	for i, v := range s.Set {
		running := have.Components[v].Running
		change := services[i].After(running.Not(""), model.Same(running, s.Want.Components[v].Running))
		if change == service.Restart && running.Is("") {
			change = service.Start
		}
		if turns(have, s.Want, v) {
			change = service.Restart
		}
		out = append(out, service.Job{Service: *services[i], Change: change})
	}
	return out
}

// outdated returns the running services whose files differ from the desired ones.
func (s Run) outdated(have *model.Host, services []*service.Service) (out []*service.Service) {
	for i, v := range s.Set {
		if have.Runs(v) && !model.Same(have.Components[v].Disk, s.Want.Components[v].Disk) {
			out = append(out, services[i])
		}
	}
	return out
}

// setOverridesAside moves aside the drop-ins of services that are crash looping. If a service works with its drop-ins, they are the
// user's choice.
func (s Run) setOverridesAside(ctx context.Context, e Env, services []*service.Service) error {
	for i, v := range s.Set {
		if !e.CrashLooping(v) {
			continue
		}
		moved, err := service.SetOverridesAside(ctx, e.Host, *services[i])
		if err != nil {
			return err
		}
		for _, m := range moved {
			e.Say("%s: %s fails to run with the drop-in %s, which is moved aside", s.ID, v, m.From)
			e.Keep(m.From, m.To)
		}
	}
	return nil
}

// verify validates the files with the real binaries, in a staging directory.
func (s Run) verify(ctx context.Context, e Env, services []*service.Service) error {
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
	if _, err := sh(ctx, e, "clear the staging directory", `rm -rf "$1"`, dir); err != nil {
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
	_, err := sh(ctx, e, "clear the staging directory", `rm -rf "$1"`, dir)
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

// once returns the files that the services need only for their first start.
func (s Run) once(ctx context.Context, e Env, h *goal.Host) ([]host.File, error) {
	var out []host.File
	for _, v := range s.Set {
		if table[v].once == nil {
			continue
		}
		files, err := table[v].once(s, ctx, e, h)
		if err != nil {
			return nil, err
		}
		out = append(out, files...)
	}
	return out, nil
}

// Diagnose collects the host's diagnostics for services that do not come up.
func (s Run) Diagnose(ctx context.Context, e Env) string {
	var b strings.Builder
	s.eachDiagnosis(ctx, e, func(v model.Component, text string) { fmt.Fprintf(&b, "%s on %s: %s\n", v, s.ID, text) })
	return b.String()
}

func (s Run) eachDiagnosis(ctx context.Context, e Env, use func(model.Component, string)) {
	h, err := s.goal(e)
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
