package upgrade

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
)

// DrainCheck is the name of the check whose findings would hold up a drain.
const DrainCheck = "drains"

// drained reports whether the upgrade will drain a node.
func (l *checker) drained(node string) bool {
	id := model.HostID(node)
	n := l.ob.API.Nodes[id]
	return l.ob.Goal.File.Spec.Upgrade.Drains() && l.ob.Have.PodsCanMove(id) && l.ob.Goal.Hosts[id] != nil && n.Ready &&
		release.Minor(n.Version) != release.Minor(l.To)
}

// drains finds what would block a drain, and the workloads that one would disrupt.
func (l *checker) drains(ctx context.Context, on model.HostID) error {
	pods, err := list[corev1.Pod](ctx, l, on, "/api/v1/pods")
	if err != nil {
		return err
	}
	l.volumes(pods)
	pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool { return !kubeapi.Movable(&p) || p.DeletionTimestamp != nil })
	replicas := map[types.UID]int{}
	for _, p := range pods {
		if owner := metav1.GetControllerOf(&p); owner != nil {
			replicas[owner.UID]++
		}
	}
	pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool { return !l.drained(p.Spec.NodeName) })
	var lone []string
	for _, p := range pods {
		if owner := metav1.GetControllerOf(&p); owner != nil && replicas[owner.UID] == 1 {
			lone = append(lone, p.Namespace+"/"+p.Name)
		}
	}
	if len(lone) > 0 {
		l.note(finding.Warning, "replicas", "give workloads that must stay available a second replica and a PodDisruptionBudget",
			"these pods have no second replica and will be unavailable while they are rescheduled: %s", some(lone))
	}
	return l.evictions(ctx, on, pods)
}
