package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// dryRunsAtOnce limits the load on the API server.
const dryRunsAtOnce = 16

// evictions finds the pods that a drain could not move. The API server decides that, in a dry run.
func (l *checker) evictions(ctx context.Context, on model.HostID, pods []corev1.Pod) error {
	var naked []string
	var samples []corev1.Pod // replicas in the same state get the same response
	seen := map[string]bool{}
	for _, p := range pods {
		kind := p.Name
		if owner := metav1.GetControllerOf(&p); owner == nil {
			naked = append(naked, p.Namespace+"/"+p.Name)
		} else {
			kind = fmt.Sprint(owner.UID, p.Labels, p.Status.Phase, kubeapi.PodReady(&p))
		}
		if kind = p.Namespace + "/" + kind; !seen[kind] {
			seen[kind], samples = true, append(samples, p)
		}
	}
	if len(naked) > 0 {
		l.note(finding.Error, DrainCheck, "delete them, or use --force-drain, which deletes them",
			"no controller would recreate these pods after a drain: %s", some(naked))
	}
	budgets, err := list[policyv1.PodDisruptionBudget](ctx, l, on, "/apis/policy/v1/poddisruptionbudgets")
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(samples, dryRunsAtOnce) {
		refusals, errs := make([]kubeapi.Refusal, len(batch)), make([]error, len(batch))
		host.Each(batch, func(i int, p corev1.Pod) { refusals[i], errs[i] = l.DryRunEviction(ctx, on, podName(p)) })
		for i, p := range batch {
			l.refused(p, refusals[i], budgets)
		}
		if err := cmp.Or(errs...); err != nil {
			return err
		}
	}
	return nil
}

func podName(p corev1.Pod) kubeapi.Pod { return kubeapi.Pod{Namespace: p.Namespace, Name: p.Name} }

// operated reports whether a custom resource controls a pod. The groups of the built-in controllers have no dot.
func operated(p corev1.Pod) bool {
	owner := metav1.GetControllerOf(&p)
	return owner != nil && strings.Contains(owner.APIVersion, ".")
}

// refused reports a refused eviction: as an error if the refusal is permanent, and as a warning if it may be temporary.
func (l *checker) refused(pod corev1.Pod, r kubeapi.Refusal, budgets []policyv1.PodDisruptionBudget) {
	p := podName(pod)
	b, named := lists.Find(budgets, func(b policyv1.PodDisruptionBudget) bool {
		return b.Namespace == p.Namespace && strings.Contains(r.Reason, "The disruption budget "+b.Name+" ")
	})
	switch is := b.Status; {
	case r.Reason == "":
	case !r.Temporary:
		l.note(finding.Error, DrainCheck, "correct the budgets or the admission rule, or use --force-drain",
			"the API server refuses to evict %s: %s", p, r.Reason)
	case !named || is.ObservedGeneration < b.Generation:
		l.note(finding.Warning, DrainCheck, "the drain will wait for it", "the API server does not evict %s now: %s", p, r.Reason)
	case operated(pod): // Longhorn and database operators lift their budgets once the node is cordoned
		l.note(finding.Warning, DrainCheck, "the drain will wait for the pod's operator to allow it",
			"the PodDisruptionBudget %s/%s allows no eviction of %s now", b.Namespace, b.Name, p)
	case is.ExpectedPods > 0 && is.CurrentHealthy >= is.ExpectedPods:
		l.note(finding.Error, DrainCheck,
			"add a replica, relax the budget, cordon the node first if an operator then moves the pod, or use --force-drain",
			"the PodDisruptionBudget %s/%s allows no eviction although all its pods are ready", b.Namespace, b.Name)
	default:
		l.note(finding.Warning, DrainCheck, "get its pods ready, or the drain will wait for them",
			"the PodDisruptionBudget %s/%s allows no eviction now: %d of %d pods are ready", b.Namespace, b.Name, is.CurrentHealthy, is.ExpectedPods)
	}
}
