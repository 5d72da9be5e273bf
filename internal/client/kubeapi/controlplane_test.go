package kubeapi

import (
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

func TestMasterPatch(t *testing.T) {
	const first, second = model.MasterLabel | model.OnlyMasterTaint, model.MasterTaint | model.OnlyMasterTaint
	for _, c := range []struct {
		obsolete model.Master
		from, to []string
	}{
		{first, []string{"gpu", MasterLabel}, []string{"gpu", MasterLabel, ControlPlaneLabel}},
		{first, nil, nil},
		{second, []string{MasterLabel, ControlPlaneLabel}, []string{ControlPlaneLabel}},
		{second, []string{MasterLabel}, []string{ControlPlaneLabel}},
	} {
		var n corev1.Node
		n.Labels, n.Spec.Taints = map[string]string{MasterLabel: ""}, lists.Map(c.from, noSchedule)
		patch := masterPatch(n, c.obsolete)
		taints := patch["spec"].(map[string]any)["taints"].([]corev1.Taint)
		labels := patch["metadata"].(map[string]any)["labels"].(map[string]any)
		replaced := maps.Equal(labels, map[string]any{MasterLabel: nil, ControlPlaneLabel: ""})
		if !slices.Equal(taints, lists.Map(c.to, noSchedule)) || replaced != (c.obsolete == first) {
			t.Errorf("%+v: %v", c, patch)
		}
	}
}
