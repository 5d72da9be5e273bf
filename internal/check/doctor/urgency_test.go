package doctor

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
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
