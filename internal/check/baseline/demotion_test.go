package baseline

import (
	"context"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestDaemonsDuringADemotion(t *testing.T) {
	const (
		selector = `"nodeSelector": {"node-role.kubernetes.io/control-plane": ""}`
		masters  = `{"matchExpressions": [{"key": "node-role.kubernetes.io/master", "operator": "Exists"}]}`
		workers  = `{"matchExpressions": [{"key": "node-role.kubernetes.io/master", "operator": "DoesNotExist"}]}`
	)
	affinity := func(terms string) string {
		return `"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [` + terms + `]}}}`
	}

	for name, tc := range map[string]struct {
		spec  string
		fails int
		lost  bool
	}{
		"a selector":             {spec: selector, fails: onA},
		"an affinity":            {spec: affinity(masters), fails: onA},
		"it runs everywhere":     {fails: onA, lost: true},
		"it runs on workers too": {spec: affinity(masters + "," + workers), fails: onA, lost: true},
		"another label":          {spec: `"nodeSelector": {"disk": "ssd"}`, fails: onA, lost: true},
		"it fails elsewhere":     {spec: selector, fails: onB, lost: true},
	} {
		c := newFakeCluster("DaemonSet")
		a := c.nodes["a"]
		a.Metadata.Labels = map[string]string{kubeapi.ControlPlaneLabel: "", kubeapi.MasterLabel: "", "disk": "ssd"}
		c.nodes["a"] = a

		demoted := []model.HostID{"a"}
		list := func(context.Context, string, map[string]string) ([]byte, error) {
			return []byte(`{"items": [{"metadata": {"uid": "owner"}, "spec": {"template": {"spec": {` + tc.spec + `}}}}]}`), nil
		}
		read := func(events ...event) cluster {
			now := c.after(events)
			testenv.Check(t, now.omitControlPlaneDaemons(t.Context(), list, demoted))
			return now
		}

		before := noteWorkloads(read(), demoted)
		if lost := before.lost(t.Context(), c.get, read(unready(tc.fails)), demoted); (len(lost) > 0) != tc.lost {
			t.Errorf("%s: got %v", name, lost)
		}
	}
}

func TestFailedListOfDaemonSetsOmitsOnlyTheirPodsOnTheDemotedNode(t *testing.T) {
	list := func(context.Context, string, map[string]string) ([]byte, error) { return nil, context.DeadlineExceeded }
	demoted := []model.HostID{"a"}

	for kind, want := range map[string]int{"DaemonSet": 2, "StatefulSet": 3} {
		now := newFakeCluster(kind).after(nil)
		if needsList := noteWorkloads(now, demoted).hasDaemonsOn(demoted); needsList != (kind == "DaemonSet") {
			t.Errorf("%s: a later comparison needs the list: %t", kind, needsList)
		}

		err := now.omitControlPlaneDaemons(t.Context(), list, demoted)
		if got := len(now.pods["owner"]); err == nil || got != want {
			t.Errorf("%s: %d pods are compared, want %d; error: %v", kind, got, want, err)
		}
	}
}
