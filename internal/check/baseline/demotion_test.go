package baseline

import (
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"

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
		healthy := c.after(nil)
		omitted, err := healthy.departures(t.Context(), list, demoted)
		testenv.Check(t, err)

		for _, stage := range []model.HostID{"a", "b"} {
			before := stored(t, noteWorkloads(healthy, []model.HostID{stage}, omitted))
			now := c.after([]event{unready(tc.fails)})
			if lost := before.lost(t.Context(), c.get, now, []model.HostID{stage}); (len(lost) > 0) != tc.lost {
				t.Errorf("%s, in the stage of %s: got %v", name, stage, lost)
			}

			earlier := stored(t, noteWorkloads(healthy, []model.HostID{stage}, nil))
			earlier.Omitted = omitted
			if lost := earlier.lost(t.Context(), c.get, now, []model.HostID{stage}); (len(lost) > 0) != tc.lost {
				t.Errorf("%s, in a stage of %s from before the demotion: got %v", name, stage, lost)
			}
		}
	}
}

// stored returns what a later run reads from a host.
func stored(t *testing.T, w workloads) (read workloads) {
	t.Helper()
	text, err := json.Marshal(w)
	testenv.Check(t, err)
	testenv.Check(t, json.Unmarshal(text, &read))
	return read
}

func TestFailedListOfDaemonSets(t *testing.T) {
	for failures, recovers := range map[int]bool{attempts - 1: true, attempts: false} {
		synctest.Test(t, func(t *testing.T) {
			list := func(context.Context, string, map[string]string) ([]byte, error) {
				if failures--; failures >= 0 {
					return nil, context.DeadlineExceeded
				}
				return []byte(`{"items": [{"metadata": {"uid": "owner"}, "spec": {"template": {"spec": {"nodeSelector": {"a": "b"}}}}}]}`), nil
			}

			now := newFakeCluster("DaemonSet").after(nil)
			omitted, err := now.departures(t.Context(), list, []model.HostID{"a"})
			comparesAll := len(noteWorkloads(now, nil, omitted).Ready["owner"]) == 3
			if (err == nil) != recovers || comparesAll == recovers {
				t.Errorf("a retry succeeds: %t; all pods are compared: %t; error: %v", recovers, comparesAll, err)
			}
		})
	}
}
