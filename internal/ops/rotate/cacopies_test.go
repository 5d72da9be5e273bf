package rotate

import (
	"context"
	"errors"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

type timingOut struct{ host.Host }

func (timingOut) Run(context.Context, host.Cmd) (host.Result, error) {
	return host.Result{}, context.DeadlineExceeded
}

func (timingOut) Name() string { return "w1" }

func TestFailedSearchForCopies(t *testing.T) {
	ob := &observe.Observation{Shared: new(pkitest.Keys(t)), Have: model.New("c"),
		Goal: &goal.Goal{Hosts: map[model.HostID]*goal.Host{"w1": {}}}}
	ob.Have.Put("w1", model.Host{Roles: model.Worker})
	for _, newKey := range []bool{true, false} {
		notes, err := otherCopies(t.Context(), map[model.HostID]host.Host{"w1": timingOut{}}, ob, model.CAKeys[:1], newKey,
			func(pki.Signer) string { return "" })
		if _, refused := errors.AsType[RefusedError](err); refused != newKey || (len(notes) == 0) != newKey {
			t.Errorf("new key %t: %q, %v", newKey, notes, err)
		}
	}
}

func TestCalicoUpdatesItsOwnCopy(t *testing.T) {
	var where lists.Groups[string, model.HostID]
	where.Add("/etc/cni/net.d/calico-kubeconfig", "cp1")
	where.Add("/etc/mine.pem", "cp1")
	notes := copyNotes(&where, model.KubernetesCA, "so act")
	if len(notes) != 2 || !strings.HasPrefix(notes[0], "Calico updates") || !strings.HasSuffix(notes[1], "so act: /etc/mine.pem on cp1") {
		t.Errorf("got %q", notes)
	}
}
