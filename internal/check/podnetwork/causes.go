package podnetwork

import (
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// podsOn returns a node's pods of one kind, except those that are terminating.
func (o *objects) podsOn(id model.HostID, is func(corev1.Pod) bool) []corev1.Pod {
	return lists.Where(o.pods, func(p corev1.Pod) bool { return p.Spec.NodeName == string(id) && p.DeletionTimestamp == nil && is(p) })
}

// findCause turns the problems of a failed node into symptoms if its kube-proxy or network plugin does not run. kube-proxy comes first,
// because plugins reach the API through its rules.
func (o *objects) findCause(r *Result, explain func(corev1.Pod) string) {
	if !r.Failed() || r.permanent {
		return
	}
	needed := slices.Concat(o.podsOn(r.Node, kubeapi.IsKubeProxy), o.podsOn(r.Node, kubeapi.IsNetworkPlugin))
	p, found := lists.Find(needed, func(p corev1.Pod) bool { // readiness would also depend on the plugin's peers
		return p.Status.Phase == corev1.PodPending || p.Status.Phase == corev1.PodRunning &&
			slices.ContainsFunc(p.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.State.Running == nil })
	})
	if !found {
		return
	}
	symptoms := lists.Map(r.Problems, func(f finding.Finding) string { return f.Problem })
	r.Problems, r.Losses = nil, nil
	why := explain(p)
	r.pulling = strings.Contains(why, "Pulling image") // the kubelet's event; a pull that stalls ends with another
	r.add(finding.Error, "look for the cause with `kubectl -n "+p.Namespace+" describe pod "+p.Name+"`",
		"the pod network needs %s, which is not running: %s", p.Name, why)
	r.Problems[0].Symptoms = symptoms
}

// staleCredentials matches the error of a network plugin that has an old CA certificate or token.
var staleCredentials = regexp.MustCompile(`(?is) network .*(x509: |unauthorized)`)

// startFix returns the fix for a pod that gets no sandbox, given the runtime's error.
func (o *objects) startFix(id model.HostID, message string) string {
	plugin := lists.Where(o.podsOn(id, kubeapi.IsNetworkPlugin), func(p corev1.Pod) bool { return len(p.OwnerReferences) > 0 })
	if len(plugin) == 0 || !staleCredentials.MatchString(message) {
		return fixStart
	}
	return "have the network plugin renew its credentials: run " + strings.Join(lists.Map(plugin, func(p corev1.Pod) string {
		return "`kubectl -n " + p.Namespace + " delete pod " + p.Name + "`"
	}), ", then ")
}
