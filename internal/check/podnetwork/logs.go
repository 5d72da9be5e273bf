package podnetwork

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/limits"
)

func podPath(p corev1.Pod) string { return "/api/v1/namespaces/" + p.Namespace + "/pods/" + p.Name }

// oldestContainer finds the container that has been running longest on a node.
func (o *objects) oldestContainer(id model.HostID) (pod corev1.Pod, name string) {
	var since time.Time
	for _, p := range o.pods {
		for _, c := range p.Status.ContainerStatuses {
			if is := c.State.Running; is != nil && p.Spec.NodeName == string(id) && p.DeletionTimestamp == nil && !IsTestPod(p) &&
				(name == "" || is.StartedAt.Time.Before(since)) {
				pod, name, since = p, c.Name, is.StartedAt.Time
			}
		}
	}
	return pod, name
}

// logFailure returns the reason why the kubelet cannot read the log of a node's oldest container, or "". The kubelet sends that error as
// the body of a successful response, so logFailure requests zero lines, with timestamps, to tell the two apart.
func (o *objects) logFailure(ctx context.Context, get kubeapi.Getter, id model.HostID) (failure string) {
	ctx, cancel := limits.With(ctx, limits.Query)
	defer cancel()
	p, container := o.oldestContainer(id)
	if container == "" {
		return ""
	}
	for range 2 { // a log is briefly missing during rotation
		body, err := get(ctx, podPath(p)+"/log", map[string]string{"container": container, "tailLines": "0", "timestamps": "true"})
		first, _, _ := strings.Cut(strings.TrimSpace(string(body)), " ")
		// A request fails if the pod has gone, or for a reason that askKubelet reports.
		if _, notLogLine := time.Parse(time.RFC3339Nano, first); err != nil || first == "" || notLogLine == nil {
			return ""
		}
		failure = fmt.Sprintf("kubectl logs fails for the running pod %s/%s: %s", p.Namespace, p.Name, body)
	}
	return failure
}
