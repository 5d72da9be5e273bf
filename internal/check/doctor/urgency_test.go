package doctor

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestWarningsThatExplainNothingComeLast(t *testing.T) {
	causes := Causes{
		{Level: finding.Warning, Problem: "expires soon"},
		{Level: finding.Warning, Problem: "disk is nearly full", Symptoms: []string{"pods are evicted"}},
		{Level: finding.Error, Problem: "kubelet is down"},
	}

	got := lists.Map(causes.byUrgency(), func(f finding.Finding) string { return f.Problem })

	if want := []string{"disk is nearly full", "kubelet is down", "expires soon"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The recorder is checked before the taints.
func TestDiagnosisBeginsWithTheError(t *testing.T) {
	s := withStoppedRecorder()
	get := serving(map[string]string{
		"pods":  `{"status": {"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "0/1"}]}}`,
		"nodes": `{"spec": {"taints": [{"key": "maintenance", "effect": "NoSchedule"}]}}`,
	})
	s.repelled = testenv.Must(repelledPods(t.Context(), get, kubeapi.ListPodsOnce(t.Context(), get, "")))

	got := lists.Map(s.Judge(nil, nil).Causes, func(f finding.Finding) string { return f.Check })

	if want := []string{"taints", "history"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
