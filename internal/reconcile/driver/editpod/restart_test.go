package editpod

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
	"quorate.dev/quorate/internal/util/testenv"
)

func indexOf(scripts []string, text string) int {
	return slices.IndexFunc(scripts, func(s string) bool { return strings.Contains(s, text) })
}

// The gate of an adopted API server opens when the new server is ready, which it cannot be while the kubelet is stopped.
func TestGateIsAwaitedAfterTheKubeletStarts(t *testing.T) {
	e, scripts := remotetest.Recording()
	api := []model.Component{model.APIServer}
	r := change.Request{Want: &model.Host{}, Set: api, Pods: api}
	if err := writeManifest(t.Context(), e, r, host.File{Path: "/kube-apiserver.yaml", Mode: 0o600}, true); err != nil {
		t.Fatal(err)
	}
	if err := change.RestartWithPods(t.Context(), e, r); err != nil {
		t.Fatal(err)
	}
	if start := indexOf(*scripts, "start --no-block $UNIT_KUBELET"); start < 0 || indexOf(*scripts, "quorate-gate.service") <= start {
		t.Errorf("scripts: %q", *scripts)
	}
}

// A restart job stops a process that is newer than its manifest, so it must run before the new API server has started.
func TestGateIsAwaitedAfterTheRestartJob(t *testing.T) {
	e, scripts := remotetest.Recording()
	running := &model.Host{Reached: model.Is(true)}
	running.Components[model.APIServer] = model.ComponentState{Pod: true, Running: model.Is("old")}
	e.Have.Edit("cp1", func(h *model.Host) { *h = *running })
	running.Components[model.APIServer].Running = model.Is("new")
	r := change.Request{Want: running, Set: []model.Component{model.APIServer}}
	pod := service.MadeService("kube-apiserver", service.AdoptedPods{StaticPods: service.Pods(e.Goal.Layout)}, service.Made{}, nil)
	e.Goal.Hosts["cp1"].Services[model.APIServer] = &pod
	testenv.Check(t, writeManifest(t.Context(), e, r, host.File{Path: pod.Path(), Mode: 0o600}, true),
		change.Start(t.Context(), e, r))
	if job := indexOf(*scripts, "changed_since"); job < 0 || indexOf(*scripts, "quorate-gate.service") <= job {
		t.Errorf("scripts: %q", *scripts)
	}
}

// The old kubelet must not see the new manifests, and the pods that the new one has started must not be stopped again.
func TestPodsThatChangeWithTheKubeletStartOnce(t *testing.T) {
	e, scripts := remotetest.Recording()
	want := &model.Host{}
	want.Components[model.Scheduler].Pod = true
	r := change.Request{Want: want, Set: []model.Component{model.Kubelet, model.Scheduler}, Pods: []model.Component{model.Scheduler}}
	if err := change.HoldKubelet(t.Context(), e, r); err != nil || indexOf(*scripts, "systemctl stop $UNIT_KUBELET") < 0 {
		t.Errorf("the kubelet was not stopped: %v", err)
	}
	pod := service.MadeService("kube-scheduler", service.Pods(e.Goal.Layout), service.Made{}, nil)
	for _, v := range r.Set {
		e.Goal.Hosts["cp1"].Services[v], want.Components[v].Running = &pod, model.Is("new")
	}
	if err := change.Start(t.Context(), e, r); err != nil || indexOf(*scripts, "changed_since") >= 0 {
		t.Errorf("%v; scripts: %q", err, *scripts)
	}
}
