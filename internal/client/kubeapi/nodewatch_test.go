package kubeapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestNodeWatch(t *testing.T) {
	const (
		isReady = `{"type": "Ready", "status": "True"}`
		usual   = isReady + `, {"type": "DiskPressure", "status": "True"}`
		static  = `{"metadata": {"uid": "s", "namespace": "n", "name": "etcd", "annotations": {"kubernetes.io/config.mirror": "1"}},
			"status": {"phase": "Running", "conditions": [` + isReady + `]}}`
	)
	pod := func(name, phase, reason string) string {
		return fmt.Sprintf(`{"metadata": {"uid": %q, "namespace": "n", "name": %[1]q}, "status": {"phase": %q, "reason": %q, "message": "m"}}`,
			name, phase, reason)
	}
	event := func(kind, object string) string { return fmt.Sprintf(`{"type": %q, "object": %s}`, kind, object) }
	rejected := pod("web", "Failed", "OutOfpods")

	for name, c := range map[string]struct{ conditions, events, harm, unready string }{
		"the pressure is not new":    {},
		"a Job fails":                {events: event("MODIFIED", pod("web", "Failed", ""))},
		"a pod reaches its deadline": {events: event("MODIFIED", pod("web", "Failed", "DeadlineExceeded"))},
		"a rollout deletes a pod":    {events: event("DELETED", pod("web", "Succeeded", ""))},
		"an old eviction is tidied":  {events: event("DELETED", pod("old", "Failed", "Evicted"))},
		"a mirror pod is recreated":  {events: event("DELETED", static) + event("ADDED", static)},
		"a static pod is gone":       {events: event("DELETED", static), unready: "the static pod n/etcd is not ready"},
		"new pressure": {conditions: usual + `, {"type": "MemoryPressure", "status": "True"}`,
			harm: "the node has MemoryPressure"},
		"not Ready": {conditions: `{"type": "Ready", "status": "False", "message": "m"}`, unready: "the node is not Ready: m"},
		"rejected, and deleted at once": {events: event("MODIFIED", rejected) + event("DELETED", rejected),
			harm: "the kubelet stopped the pod n/web (OutOfpods: m)"},
		"the watch has expired": {events: event("ERROR", `{"status": "Failure", "code": 410}`),
			harm: "the kubelet stopped the pod n/web (OutOfpods: m)"},
	} {
		conditions, web := usual, pod("web", "Running", "")
		var failure error
		get := func(_ context.Context, path string, params map[string]string) ([]byte, error) {
			switch {
			case path == NodePath("w1"):
				return []byte(`{"status": {"conditions": [` + conditions + `]}}`), nil
			case params["watch"] != "" && params["resourceVersion"] == "7":
				return []byte(c.events), failure
			}
			return fmt.Appendf(nil, `{"metadata": {"resourceVersion": "7"}, "items": [%s, %s, %s]}`,
				static, web, pod("old", "Failed", "Evicted")), nil
		}
		w := testenv.Must(WatchNode(t.Context(), get, "w1"))

		conditions = cmp.Or(c.conditions, usual)
		web = rejected
		failure = context.DeadlineExceeded
		if _, err := w.Losses(t.Context()); err == nil {
			t.Errorf("%s: a watch that has failed yields a result", name)
		}

		failure = nil
		got := testenv.Must(w.Losses(t.Context()))
		if fmt.Sprint(got.Harm) != "["+c.harm+"]" || fmt.Sprint(got.Unready) != "["+c.unready+"]" {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestOnlyEvictionsForNewPressureCount(t *testing.T) {
	evicted := func(message string) corev1.Pod {
		return corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted", Message: message}}
	}
	low, ownLimit := evicted("The node was low on resource: memory."), evicted(`Usage of EmptyDir volume "tmp" exceeds the limit "1Mi".`)

	w := &NodeWatch{}
	if !w.stoppedByNode(low) || w.stoppedByNode(ownLimit) {
		t.Error("want only the eviction for the node's memory to count")
	}
	w.before.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeMemoryPressure, Status: corev1.ConditionTrue}}
	if w.stoppedByNode(low) {
		t.Error("an eviction counts although the pressure is not new")
	}
}

func TestRejectionWithoutAReason(t *testing.T) {
	const containers = `"containerStatuses": [{}]`
	for text, want := range map[string]bool{
		`{"status": {"phase": "Running", ` + containers + `}}`:                                        false,
		`{"status": {"phase": "Running"}}`:                                                            true,
		`{"spec": {"restartPolicy": "Always"}, "status": {"phase": "Succeeded", ` + containers + `}}`: true,
		`{"spec": {"restartPolicy": "Never"}, "status": {"phase": "Succeeded", ` + containers + `}}`:  false,
		`{"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}, "spec": {"restartPolicy": "Always"},
			"status": {"phase": "Succeeded", ` + containers + `}}`: false,
	} {
		var before, now corev1.Pod
		testenv.Check(t, json.Unmarshal([]byte(`{"status": {`+containers+`}}`), &before), json.Unmarshal([]byte(text), &now))
		w := &NodeWatch{pods: map[types.UID]corev1.Pod{"": before}}
		if got := w.stoppedByNode(now); got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}
