package podnetwork

import (
	"context"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
)

// pluginPolicy has the fields of a plugin-specific policy that limit which pods it applies to.
type pluginPolicy struct {
	Metadata struct{ Namespace string } // "" for a cluster-wide policy
	Spec     struct{ Selector string }  // only Calico has it

	kind string
}

// pluginPolicies lists the plugin-specific policies. They are only needed after a request has failed. If policies cannot be listed, the
// failure stands.
func pluginPolicies(ctx context.Context, get kubeapi.Getter) (all []pluginPolicy) {
	for _, kind := range []string{"crd.projectcalico.org/v1/globalnetworkpolicies", "crd.projectcalico.org/v1/networkpolicies",
		"cilium.io/v2/ciliumclusterwidenetworkpolicies", "cilium.io/v2/ciliumnetworkpolicies",
		"policy.networking.k8s.io/v1alpha1/adminnetworkpolicies", "policy.networking.k8s.io/v1alpha1/baselineadminnetworkpolicies"} {
		var policies []pluginPolicy
		if list(ctx, get, "/apis/"+kind, &policies) != nil {
			continue
		}
		for _, p := range policies {
			p.kind = kind
			all = append(all, p)
		}
	}
	return all
}

// requiresAppLabel matches a Calico selector that needs the label k8s-app. Calico's operator has such a policy for cluster DNS, in the
// namespace of the test pods.
var requiresAppLabel = regexp.MustCompile(`^\s*k8s-app\s*(==\s*'[^']*'|in\s*\{[^}]*\})\s*$`)

// maySelect reports whether a namespaced policy may apply to a pod. A nil pod stands for the host network.
func (p pluginPolicy) maySelect(pod *corev1.Pod) bool {
	if pod == nil || pod.Namespace != p.Metadata.Namespace {
		return false
	}

	for alternative := range strings.SplitSeq(p.Spec.Selector, "||") {
		if !requiresAppLabel.MatchString(alternative) {
			return true
		}
	}
	_, labelled := pod.Labels["k8s-app"]
	return labelled
}

// pluginPolicyFor names a plugin-specific policy that may apply to either end of a request, or returns "".
func (j judge) pluginPolicyFor(from *node, q request) string {
	if betweenTestPods(from, q) && j.testPodsConnect(q) {
		return ""
	}

	usesDNSPods := q.kind == toService || q.kind == toDNS
	for _, p := range j.pluginPolicies {
		clusterWide := p.Metadata.Namespace == ""
		atDestination := usesDNSPods && p.Metadata.Namespace == metav1.NamespaceSystem
		if q.peer != nil {
			atDestination = p.maySelect(q.peer.pod)
		}
		if clusterWide || p.maySelect(from.pod) || atDestination {
			return "a policy in " + p.kind
		}
	}
	return ""
}

func betweenTestPods(from *node, q request) bool { return from.fresh && q.peer != nil && q.peer.fresh }

// testPodsConnect reports whether a request like this one has succeeded between two test pods. All have the same namespace and labels.
func (j judge) testPodsConnect(like request) bool {
	return slices.ContainsFunc(j.tested, func(from *node) bool {
		return slices.ContainsFunc(from.requests, func(q request) bool {
			return betweenTestPods(from, q) && q.failure == "" && q.to.Addr().Is6() == like.to.Addr().Is6()
		})
	})
}
