package kubeapi

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/util/lists"
)

// SandboxErrors returns those of all pending pods.
func (c *Client) SandboxErrors(ctx context.Context) ([]corev1.Event, error) {
	pods, err := ListPodsOnce(ctx, c.Raw, "status.phase=Pending")()
	if err != nil {
		return nil, err
	}
	return SandboxErrors(ctx, c.Raw, pods)
}

// SandboxErrors returns the events that explain why some of the pods get no sandbox on their node. Running pods cannot reveal that.
func SandboxErrors(ctx context.Context, get Getter, pods []corev1.Pod) ([]corev1.Event, error) {
	waiting := lists.Where(pods, func(p corev1.Pod) bool {
		return p.Spec.NodeName != "" && p.Status.Phase == corev1.PodPending && p.Status.PodIP == "" && p.DeletionTimestamp == nil
	})
	if len(waiting) == 0 {
		return nil, nil
	}

	return List(ctx, get, "/api/v1/events", map[string]string{"fieldSelector": "type=Warning"}, func(e corev1.Event) bool {
		isOfSandbox := e.Reason == "FailedCreatePodSandBox" || e.Reason == "FailedCreatePodContainer" // the latter is the pod's cgroup
		return isOfSandbox && slices.ContainsFunc(waiting, func(p corev1.Pod) bool { return p.UID == e.InvolvedObject.UID })
	})
}
