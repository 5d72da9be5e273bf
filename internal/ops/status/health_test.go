package status

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestSandboxErrorsMarkTheirHostOnce(t *testing.T) {
	event := corev1.Event{Source: corev1.EventSource{Host: "w2"}, Message: "https://me:hunter2@proxy\nrefuses",
		InvolvedObject: corev1.ObjectReference{Namespace: "shop", Name: "web"}}
	s := Status{Healthy: true, Hosts: []Host{{Name: "w1"}, {Name: "w2"}}}

	s.AddSandboxErrors([]corev1.Event{event, event}, nil)

	if len(s.Hosts[0].conditions) != 0 || len(s.Hosts[1].conditions) != 1 {
		t.Errorf("the rows show %q and %q", s.Hosts[0].conditions, s.Hosts[1].conditions)
	}
	if len(s.Notes) != 1 || !strings.HasPrefix(s.Notes[0], "w2: the pod shop/web ") {
		t.Fatalf("the notes are %q", s.Notes)
	}
	if strings.Contains(s.Notes[0], "\n") || strings.Contains(s.Notes[0], "hunter2") {
		t.Errorf("the note has the event as it came: %q", s.Notes[0])
	}
	if !s.Healthy {
		t.Error("a pod that may be at fault itself changes the exit code")
	}
}
