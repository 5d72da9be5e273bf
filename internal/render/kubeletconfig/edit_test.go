package kubeletconfig

import (
	"reflect"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/edit"
)

func TestEditKeepsWhatTheFileDoesNotName(t *testing.T) {
	s := Settings{Fields: map[string]any{"maxPods": 150, "kubeReserved": map[string]any{"cpu": "1"}},
		Flags: map[string]spec.Values{"v": {"3"}}}
	files := []edit.File{{Text: "kubeReserved: {pid: '9'}\nmaxOpenFiles: 1000000\n"}, {Text: "maxPods: 7\n"}, {Text: "podsPerCore: 2 # own\n"}}
	flags := edit.ReadArguments([]string{"--kube-reserved=cpu=2,memory=1Gi"})
	if got := s.Differences(files, flags); !slices.Equal(got, []string{"kubeReserved", "maxPods", "--v"}) {
		t.Errorf("differences: %v", got)
	}
	edited, set, err := s.Edit(files, flags)
	want := []edit.File{{Text: "kubeReserved:\n  cpu: \"1\"\n  memory: 1Gi\nmaxOpenFiles: 1000000\nmaxPods: 150\n"}, {Text: "maxPods: 150\n"},
		files[2]}
	if err != nil || !slices.Equal(edited, want) || !reflect.DeepEqual(set, map[string]spec.Values{"v": {"3"}, "kube-reserved": nil}) {
		t.Errorf("%q, %v, %v", edited, set, err)
	}
	if got := s.Differences(edited, edit.ReadArguments([]string{"--v=3"})); len(got) > 0 {
		t.Errorf("differences afterwards: %v", got)
	}
	if _, _, err := s.Edit(nil, flags); err == nil {
		t.Error("fields were set without a configuration file")
	}
}
