package baseline

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestConnectionsThatAHostNeeds(t *testing.T) {
	ob := &observe.Observation{Goal: &goal.Goal{Layout: layout.Kubeadm()}, Have: steptest.Made("cp1 cp2", "w1 w2")}
	for from, want := range map[model.HostID]string{
		"cp1": "cp2/etcd cp2/etcd-peer cp2/kube-apiserver cp2/kubelet w1/kubelet",
		"w2":  "cp1/kube-apiserver cp2/kube-apiserver",
	} {
		names := slices.Sorted(maps.Keys(connections(ob, from, []model.HostID{"cp1", "cp2", "w1"})))
		if got := strings.ReplaceAll(strings.Join(names, " "), "connection/", ""); got != want {
			t.Errorf("from %s: got %s, want %s", from, got, want)
		}
	}
}

func TestUnreachableClientIsNotAClosedPort(t *testing.T) {
	from := hosttest.New("cp1")
	from.DialTo("tcp", "192.0.2.2:6443", "tcp", testenv.Listen(t).Addr().String())
	addresses := map[string]string{"open": "192.0.2.2:6443", "closed": "192.0.2.2:10250"}

	found, err := tryConnections(t.Context(), from, addresses)
	if err != nil || !slices.Equal(found.working(), []string{"open"}) || !strings.Contains(found["closed"], "refused") {
		t.Errorf("got %v, %v", found, err)
	}

	from.Down(nil)
	if found, err := tryConnections(t.Context(), from, addresses); !errors.Is(err, host.ErrUnreachable) {
		t.Errorf("got %v, %v", found, err)
	}
}
