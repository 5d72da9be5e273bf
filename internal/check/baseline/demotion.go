package baseline

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
)

// omitControlPlaneDaemons leaves out the pods that go away when a demotion removes the node's labels. They may need the local control
// plane, which stops earlier. Only their DaemonSet has the node affinity that shows this.
func (c cluster) omitControlPlaneDaemons(ctx context.Context, get kubeapi.Getter, demoted []model.HostID) error {
	if len(demoted) == 0 {
		return nil
	}

	sets, err := kubeapi.List[appsv1.DaemonSet](ctx, get, "/apis/apps/v1/daemonsets", nil, nil)
	if err != nil {
		return err
	}

	for _, set := range sets {
		if selectsControlPlane(set.Spec.Template.Spec) {
			c.pods[set.UID] = slices.DeleteFunc(c.pods[set.UID], func(p pod) bool { return slices.Contains(demoted, p.Node) })
		}
	}
	return nil
}

// selectsControlPlane reports whether a pod runs only on nodes with a label of the control plane.
func selectsControlPlane(spec corev1.PodSpec) bool {
	for label := range spec.NodeSelector {
		if isControlPlaneLabel(label) {
			return true
		}
	}

	if spec.Affinity == nil || spec.Affinity.NodeAffinity == nil {
		return false
	}
	required := spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	return required != nil && !slices.ContainsFunc(required.NodeSelectorTerms, admitsWorkers)
}

func admitsWorkers(term corev1.NodeSelectorTerm) bool {
	return !slices.ContainsFunc(term.MatchExpressions, func(r corev1.NodeSelectorRequirement) bool {
		needsLabel := r.Operator == corev1.NodeSelectorOpExists || r.Operator == corev1.NodeSelectorOpIn
		return needsLabel && isControlPlaneLabel(r.Key)
	})
}

func isControlPlaneLabel(label string) bool {
	return label == kubeapi.ControlPlaneLabel || label == kubeapi.MasterLabel
}
