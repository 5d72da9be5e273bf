package recovery

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// A recovery deletes the emptied chains on each node with a kube-proxy pod, and goes on if one fails.
func TestRecoveryPreparesProxyPods(t *testing.T) {
	have, fakes := model.New("prod"), map[model.HostID]*hosttest.Fake{}
	for id, runs := range map[model.HostID]model.Component{"w1": model.Kubelet, "w2": model.Kubelet, "etcd1": model.Etcd} {
		h := model.Host{Reached: model.Is(true)}
		h.Components[runs].Running = model.Is("x")
		have.Put(id, h)
		fakes[id] = hosttest.New(string(id))
		fakes[id].Reply("")
	}
	fakes["w1"].Down(errors.New("connection reset"))
	var output string
	prepareProxyPods(t.Context(), remote.Env{Have: have, Goal: &goal.Goal{Layout: layout.Kubeadm()},
		On:  func(id model.HostID) host.Host { return fakes[id] },
		Say: func(format string, args ...any) { output += fmt.Sprintf(format, args...) }})
	for id, want := range map[model.HostID]int{"w2": 1, "etcd1": 0} {
		if ran := fakes[id].Ran(); len(ran) != want {
			t.Errorf("%s ran %q", id, ran)
		}
	}
	if !strings.Contains(output, "connection reset") {
		t.Errorf("the warning is %q", output)
	}
}
