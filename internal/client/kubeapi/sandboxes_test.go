package kubeapi

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestSandboxErrorsIncludeTheCgroup(t *testing.T) {
	pod := corev1.Pod{Spec: corev1.PodSpec{NodeName: "w1"}, Status: corev1.PodStatus{Phase: corev1.PodPending}}
	pod.UID = "waiting"
	for reason, want := range map[string]int{"FailedCreatePodSandBox": 1, "FailedCreatePodContainer": 1, "FailedMount": 0} {
		get := func(context.Context, string, map[string]string) ([]byte, error) {
			return []byte(`{"items": [{"reason": "` + reason + `", "involvedObject": {"uid": "waiting"}},
				{"reason": "` + reason + `", "involvedObject": {"uid": "started"}}]}`), nil
		}
		events, err := SandboxErrors(t.Context(), get, []corev1.Pod{pod})
		if err != nil || len(events) != want {
			t.Errorf("%s: got %d events, %v; want %d", reason, len(events), err, want)
		}
	}
}
