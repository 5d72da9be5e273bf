package podnetwork

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestSandboxErrorsIncludeTheCgroup(t *testing.T) {
	pod := corev1.Pod{Spec: corev1.PodSpec{NodeName: "w1"}, Status: corev1.PodStatus{Phase: corev1.PodPending}}
	pod.UID = "waiting"
	for reason, want := range map[string]int{"FailedCreatePodSandBox": 1, "FailedCreatePodContainer": 1, "FailedMount": 0} {
		o := objects{pods: []corev1.Pod{pod}}
		err := o.readSandboxErrors(t.Context(), func(context.Context, string, map[string]string) ([]byte, error) {
			return []byte(`{"items": [{"reason": "` + reason + `", "involvedObject": {"uid": "waiting"}},
				{"reason": "` + reason + `", "involvedObject": {"uid": "started"}}]}`), nil
		})
		if err != nil || len(o.sandboxErrors) != want {
			t.Errorf("%s: got %d events, %v; want %d", reason, len(o.sandboxErrors), err, want)
		}
	}
}
