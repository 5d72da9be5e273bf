package baseline

import (
	"context"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// omitControlPlaneDaemons leaves out the pods that go away when a demotion removes the node's labels. They may need the local control
// plane, which stops earlier. Only their DaemonSet has the node affinity that shows this, so if DaemonSets cannot be listed, it leaves
// out all their pods on those nodes, and returns the error.
func (c cluster) omitControlPlaneDaemons(ctx context.Context, get kubeapi.Getter, demoted []model.HostID) error {
	if len(demoted) == 0 {
		return nil
	}

	sets, err := kubeapi.List[appsv1.DaemonSet](ctx, get, "/apis/apps/v1/daemonsets", nil, nil)
	goesAway := func(p pod) bool {
		if !p.isDaemonOn(demoted) {
			return false
		}
		set, listed := lists.Find(sets, func(set appsv1.DaemonSet) bool { return set.UID == p.Owner.UID })
		if !listed {
			return err != nil
		}
		return !selectsAsWorker(set.Spec.Template.Spec, c.nodes[p.Node])
	}

	for owner, pods := range c.pods {
		c.pods[owner] = slices.DeleteFunc(pods, goesAway)
	}
	return err
}

func (p pod) isDaemonOn(nodes []model.HostID) bool {
	return p.Owner.Kind == "DaemonSet" && slices.Contains(nodes, p.Node)
}

// hasDaemonsOn reports whether the comparison has to wait for pods of DaemonSets on these nodes, and so must not omit them all.
func (w workloads) hasDaemonsOn(nodes []model.HostID) bool {
	return slices.ContainsFunc(w.OnHosts, func(p pod) bool { return p.isDaemonOn(nodes) })
}

// selectsAsWorker reports whether a pod would still select a node after its demotion.
func selectsAsWorker(spec corev1.PodSpec, n node) bool {
	worker := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: string(n.Metadata.Name), Labels: maps.Clone(n.Metadata.Labels)}}
	for _, label := range kubeapi.ControlPlaneLabels {
		delete(worker.Labels, label)
	}

	matches, _ := nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: spec}).Match(&worker) // an invalid term matches no node
	return matches
}
