package upgrade

import (
	"context"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// lastReplicasTiedTo returns the ready pods that a volume or a node selector ties to a node, and that have no ready replica elsewhere.
// Pods under one PodDisruptionBudget count as replicas, because some storage systems have a Deployment for each disk.
func (l *checker) lastReplicasTiedTo(ctx context.Context, id model.HostID, pods []corev1.Pod,
	volumes func() []corev1.PersistentVolume) (names []string) {
	budgets := sync.OnceValue(func() []policyv1.PodDisruptionBudget {
		all, err := list[policyv1.PodDisruptionBudget](ctx, l, l.ob.Have.Serving()[0], "/apis/policy/v1/poddisruptionbudgets")
		l.warnIfFailed(DrainCheck, err)
		return all
	})

	for _, p := range pods {
		if p.Spec.NodeName != string(id) || !kubeapi.PodReady(&p) || l.fitsElsewhere(p, volumes) {
			continue
		}
		standsIn := func(other corev1.Pod) bool {
			serves := other.Spec.NodeName != p.Spec.NodeName && kubeapi.PodReady(&other)
			return serves && other.Namespace == p.Namespace && areReplicas(p, other, budgets())
		}
		if !slices.ContainsFunc(pods, standsIn) {
			names = append(names, p.Namespace+"/"+p.Name)
		}
	}
	return names
}

// fitsElsewhere reports whether another node satisfies the node affinity of a pod and of its volumes.
func (l *checker) fitsElsewhere(p corev1.Pod, volumes func() []corev1.PersistentVolume) bool {
	type selector interface {
		Match(*corev1.Node) (bool, error)
	}
	selectors := []selector{nodeaffinity.GetRequiredNodeAffinity(&p)}
	for _, mounted := range lists.Where(p.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil }) {
		for _, v := range volumes() {
			claim, affinity := v.Spec.ClaimRef, v.Spec.NodeAffinity
			claimed := claim != nil && claim.Namespace == p.Namespace && claim.Name == mounted.PersistentVolumeClaim.ClaimName
			pinned := affinity != nil && affinity.Required != nil
			if claimed && pinned && v.Status.Phase == corev1.VolumeBound {
				selectors = append(selectors, nodeaffinity.NewLazyErrorNodeSelector(affinity.Required))
			}
		}
	}

	for id, n := range l.ob.API.Nodes {
		excludes := func(s selector) bool {
			matches, _ := s.Match(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: string(id), Labels: n.Labels}})
			return !matches // an invalid term matches no node
		}
		if string(id) != p.Spec.NodeName && !slices.ContainsFunc(selectors, excludes) {
			return true
		}
	}
	return false
}

func areReplicas(a, b corev1.Pod, budgets []policyv1.PodDisruptionBudget) bool {
	ownerA, ownerB := metav1.GetControllerOf(&a), metav1.GetControllerOf(&b)
	if ownerA != nil && ownerB != nil && ownerA.UID == ownerB.UID {
		return true
	}
	return slices.ContainsFunc(budgets, func(budget policyv1.PodDisruptionBudget) bool {
		selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
		if err != nil || budget.Namespace != a.Namespace {
			return false
		}
		return selector.Matches(labels.Set(a.Labels)) && selector.Matches(labels.Set(b.Labels))
	})
}
