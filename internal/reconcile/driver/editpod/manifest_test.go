package editpod

import (
	"context"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
)

// An adopted manifest that quorate moved aside is restored unchanged, except for the flags in the file. If there is none, kubeadm writes
// it.
func TestAmendFound(t *testing.T) {
	const manifest = `# by the platform team
apiVersion: v1
kind: Pod
spec:
  containers:
  - command:
    - kube-apiserver
    - --event-ttl=2h   # long
    - --profiling=false
    image: registry.example.com/kube-apiserver:v1.36.3`
	at := layout.Kubeadm()
	aside, there := at.Own.Stopped+"/kube-apiserver.yaml", at.Kubelet.Manifests+"/kube-apiserver.yaml"
	for _, c := range []struct {
		name, at string
		flags    map[string]string
		want     string
	}{
		{"set aside", aside, nil, manifest},
		{"a flag changes", there, map[string]string{"event-ttl": "3h"}, strings.Replace(manifest, "=2h", "=3h", 1)},
		{"a flag goes", there, map[string]string{"profiling": service.Repeated(nil)},
			strings.Replace(manifest, "    - --profiling=false\n", "", 1)},
		{"there is none", "/nowhere", nil, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := hosttest.New("cp1")
			h.Put(c.at, manifest)
			h.Handle(func(_ context.Context, _ host.Cmd, stdin []byte) (host.Result, error) {
				return hosttest.Framed(stdin, "output", "")
			}, "sh")
			svc := service.MadeService("kube-apiserver", service.AdoptedPods{StaticPods: service.Pods(at)}, service.Made{Flags: c.flags}, nil)
			e := remote.Env{Host: h, Goal: &goal.Goal{Layout: at}, Keep: func(string, string) {}}
			done, err := editManifest(t.Context(), e, change.Request{}, nil, model.APIServer, &svc)
			got, _ := h.ReadFile(t.Context(), there)
			if err != nil || done != (c.want != "") || string(got) != c.want {
				t.Errorf("%v, done %t:\n%s", err, done, got)
			}
		})
	}
}

// A pod that quorate stopped can be restored without an API server, since none provides kubeadm's configuration during a recovery.
// So can one whose restart was interrupted by a power cut.
func TestStoppedPodOfOthersComesBack(t *testing.T) {
	at := layout.Kubeadm()
	for _, aside := range []string{at.Own.Stopped + "/kube-apiserver.yaml", at.Kubelet.Manifests + "/.kube-apiserver.yaml.quorate"} {
		t.Run(aside, func(t *testing.T) { comesBackFrom(t, aside) })
	}
}

func comesBackFrom(t *testing.T, aside string) {
	const manifest = "kind: Pod\nspec:\n  containers:\n  - command:\n    - kube-apiserver\n"
	at, h := layout.Kubeadm(), hosttest.New("cp1")
	h.Put(aside, manifest)
	h.Handle(func(_ context.Context, _ host.Cmd, stdin []byte) (host.Result, error) {
		return hosttest.Framed(stdin, "output", "")
	}, "sh")
	svc := service.MadeService("kube-apiserver", service.AdoptedPods{StaticPods: service.Pods(at)}, service.Made{}, nil)
	have, want := model.New("t"), &model.Host{}
	have.Edit("cp1", func(h *model.Host) { h.Components[model.APIServer].Disk = model.Is("") })
	want.Components[model.APIServer].Disk = model.Is("as found")
	r := change.Request{Want: want, Set: []model.Component{model.APIServer}}
	at.Origins = model.AllOf(model.FoundPods)
	e := remote.Env{Host: h, Have: have, Goal: &goal.Goal{Layout: at, File: &spec.Cluster{}}, Keep: func(string, string) {}}
	adopted := &goal.Host{Origin: model.FoundPods}
	adopted.Services[model.APIServer] = &svc
	e.Goal.Hosts = map[model.HostID]*goal.Host{"cp1": adopted}
	if err := editManifests(t.Context(), e, r); err != nil {
		t.Fatal(err)
	}
	if got, _ := h.ReadFile(t.Context(), at.Kubelet.Manifests+"/kube-apiserver.yaml"); string(got) != manifest {
		t.Errorf("what came back:\n%s", got)
	}
}

func TestOldKubeletRestartsForAnUpgradedController(t *testing.T) {
	const manifest = "kind: Pod\nspec:\n  containers:\n  - command:\n    - kube-scheduler\n"
	for name, tc := range map[string]struct {
		kubelet, from, to string
		restarts          bool
	}{
		"a minor upgrade": {"v1.23.6", "v1.23.6", "v1.24.3", true},
		"a patch release": {"v1.23.6", "v1.23.6", "v1.23.17", false},
		"a rollback":      {"v1.23.6", "v1.24.3", "v1.23.6", false},
		"a newer kubelet": {"v1.27.16", "v1.27.16", "v1.28.15", false},
	} {
		e, scripts := remotetest.Recording()
		e.Have.Edit("cp1", func(h *model.Host) {
			h.Ready, h.Components[model.Kubelet].Version = model.Is(true), tc.kubelet
			h.Components[model.Scheduler] = model.ComponentState{Pod: true, Version: tc.from}
		})
		want := &model.Host{}
		want.Components[model.Scheduler].Version = tc.to
		pod := service.MadeService("kube-scheduler", service.AdoptedPods{StaticPods: service.Pods(e.Goal.Layout)}, service.Made{}, nil)
		e.Host.(*hosttest.Fake).Put(pod.Path(), manifest)

		_, err := editManifest(t.Context(), e, change.Request{Want: want}, nil, model.Scheduler, &pod)
		if restarts := indexOf(*scripts, "kubelet") >= 0; err != nil || restarts != tc.restarts {
			t.Errorf("%s: %v; scripts: %q", name, err, *scripts)
		}
	}
}
