package rotate

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// By default, a pod's token stays valid for a year although the kubelet replaces it every hour, so an application that reads it only once
// keeps working. API servers count the requests with such tokens, but do not say whose they are.
var staleTokens = regexp.MustCompile(`(?m)^serviceaccount_stale_tokens_total [1-9]`)

// staleTokenUsers describes the pods that may still use a token that they read before the key changed, or returns "" if no API server has
// seen a stale token since it started.
func staleTokenUsers(ctx context.Context, e *engine.Engine, ob *observe.Observation) (string, error) {
	for _, id := range ob.Have.Serving() {
		api, err := e.APIOn(ctx, ob, id)
		if err != nil {
			return "", err
		}
		metrics, err := api.Raw(ctx, "/metrics", nil)
		if err != nil {
			return "", err
		}
		if !staleTokens.Match(metrics) {
			continue
		}
		var pods corev1.PodList
		err = api.Read(ctx, "/api/v1/pods", map[string]string{"fieldSelector": "status.phase=Running"}, &pods)
		return olderPods(id, pods.Items, time.Now().Add(-signedFor(ob))), err
	}
	return "", nil
}

// olderPods describes the pods that have a token, and a container that started before a given time.
func olderPods(server model.HostID, pods []corev1.Pod, before time.Time) string {
	var names []string
	for _, p := range pods {
		hasToken := slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool {
			return v.Projected != nil &&
				slices.ContainsFunc(v.Projected.Sources, func(s corev1.VolumeProjection) bool { return s.ServiceAccountToken != nil })
		})
		if hasToken && slices.ContainsFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses),
			func(c corev1.ContainerStatus) bool {
				return c.State.Running != nil && c.State.Running.StartedAt.Time.Before(before)
			}) {
			names = append(names, p.Namespace+"/"+p.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("the API server on %s has accepted tokens that an application did not reload, which stay valid for a year; its audit "+
		"log names the pods in the annotation authentication.k8s.io/stale-token. Restart those, or all that may have read a token of the old "+
		"key: %s", server, lists.Abridge(names, ", ", 10))
}
