package change

import (
	"cmp"
	"context"
	"slices"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
)

// Start starts, restarts or reloads the components whose files are written, except for those that RestartWithPods has restarted.
func Start(ctx context.Context, e remote.Env, r Request) error {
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

// holdKubeletScript keeps the kubelet from seeing a new manifest until StopPodsScript has run, for at most a minute.
const holdKubeletScript = `systemctl stop quorate-hold.timer 2>/dev/null || true
systemctl reset-failed quorate-hold.service 2>/dev/null || true
systemd-run -q --unit=quorate-hold --on-active=60 --timer-property=AccuracySec=1s systemctl start $UNIT_KUBELET
systemctl stop $UNIT_KUBELET`

// HoldKubelet stops the kubelet before a manifest changes, if its pods are about to restart with it.
func HoldKubelet(ctx context.Context, e remote.Env, r Request) (err error) {
	if len(r.Pods) > 0 && slices.ContainsFunc(r.Set, func(v model.Component) bool { return r.Want.Components[v].Pod }) {
		_, err = remote.Sh(ctx, e, "pause the kubelet", e.Goal.LayoutOn(e.ID()).Script(holdKubeletScript))
	}
	return err
}

// HastenKubelet saves a running kubelet's retry delay for the static pods whose manifests the step is about to change.
func HastenKubelet(ctx context.Context, e remote.Env, r Request) (err error) {
	have, at := e.Have.At(e.ID()), e.Goal.LayoutOn(e.ID())
	changing := lists.Where(r.Set, func(v model.Component) bool {
		is := have.Components[v]
		return is.Pod && is.Disk.Not("") && !model.Same(is.Disk, r.Want.Components[v].Disk)
	})
	kubelet := cmp.Or(have.Components[model.Kubelet].Version, e.Goal.Artifacts.Versions.Kubernetes)
	if len(changing) > 0 && len(r.Pods) == 0 && release.RecreatedStaticPods.In(kubelet) {
		_, err = remote.Sh(ctx, e, "watch the old static pods", service.Pods(at).RetryWhenTerminated(), lists.Map(changing, at.Unit)...)
	}
	return err
}

// KubeletMayIgnore reports whether the kubelet might never start the pod of a controller's next minor version. It has just
// restarted with the API server, and an old kubelet never replaces a static pod whose manifest changes before it has listed its pods
// (kubernetes/kubernetes#116880).
func KubeletMayIgnore(have, want *model.Host, v model.Component) bool {
	is := have.Components[v]
	isController := v == model.ControllerManager || v == model.Scheduler
	upgrades := is.Version != "" && release.Minor(is.Version) < release.Minor(want.Components[v].Version)
	return isController && is.Pod && upgrades && !release.RecreatedStaticPods.In(have.Components[model.Kubelet].Version)
}

// RestartWithPods restarts the kubelet together with its static pods, and stops clients before their servers. It completes even if
// quorate is killed.
func RestartWithPods(ctx context.Context, e remote.Env, r Request) error {
	if len(r.Pods) == 0 {
		return nil
	}
	at := e.Goal.LayoutOn(e.ID())
	var names []string
	for _, v := range slices.Backward(r.Pods) {
		names = append(names, at.Unit(v))
	}
	_, err := remote.ShDetached(ctx, e, "stop the static pods", "static-pods", at.Script(remote.StopPodsScript), names...)
	if err == nil && r.Set[0] == model.APIServer {
		err = remote.AwaitGate(ctx, e)
	}
	return err
}
