package kubeapi

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/retry"
)

// ControlPlaneLabels are those that a node loses when it becomes a worker.
var ControlPlaneLabels = []string{ControlPlaneLabel, MasterLabel, corev1.LabelNodeExcludeBalancers}

// MakeWorker removes the labels and taints of a control plane node, and uncordons it.
func (c *Client) MakeWorker(ctx context.Context, node string) error {
	labels := map[string]any{}
	for _, label := range ControlPlaneLabels {
		labels[label] = nil
	}

	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		var n corev1.Node
		if err := c.get(ctx, NodePath(node), &n); err != nil {
			return err
		}
		return c.MergePatch(ctx, NodePath(node), map[string]any{
			"metadata": map[string]any{"resourceVersion": n.ResourceVersion, "labels": labels},
			"spec":     map[string]any{"unschedulable": nil, "taints": slices.DeleteFunc(n.Spec.Taints, IsControlPlaneTaint)},
		})
	})
}
