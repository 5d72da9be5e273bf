package kubeapi

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/retry"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
)

// ControlPlaneLabel marks control plane nodes; the taint with the same key keeps ordinary pods off them (k8s.io/kubernetes
// cmd/kubeadm/app/constants). A kubelet may not set this label on its own node (NodeRestriction).
const ControlPlaneLabel = "node-role.kubernetes.io/control-plane"

// MasterLabel is the key that this label and taint had in older versions.
const MasterLabel = "node-role.kubernetes.io/master"

// IsControlPlane reports whether a node has a label that marks control plane nodes in its version.
func (n NodeStatus) IsControlPlane() bool {
	_, labelled := n.Labels[ControlPlaneLabel]
	_, master := n.Labels[MasterLabel]
	return labelled || master && !release.NoMasterLabel.In(n.Version)
}

// IsControlPlaneTaint reports whether a taint is that of control plane nodes, under either key.
func IsControlPlaneTaint(t corev1.Taint) bool {
	return t.Key == ControlPlaneLabel || t.Key == MasterLabel
}

func noSchedule(key string) corev1.Taint {
	return corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule}
}

func isNoSchedule(key string) func(corev1.Taint) bool {
	return func(t corev1.Taint) bool { return taintName(t) == taintName(noSchedule(key)) }
}

// ControlPlaneTaints returns the taints that kubeadm gives a control plane node of a version.
func ControlPlaneTaints(version string) (taints []corev1.Taint) {
	if !release.NoMasterTaint.In(version) {
		taints = append(taints, noSchedule(MasterLabel))
	}
	if release.ControlPlaneTaint.In(version) {
		taints = append(taints, noSchedule(ControlPlaneLabel))
	}
	return taints
}

// LabelControlPlane gives a node the labels of a control plane node of a version.
func (c *Client) LabelControlPlane(ctx context.Context, node, version string) error {
	labels := map[string]string{}
	if !release.NoMasterLabel.In(version) {
		labels[MasterLabel] = ""
	}
	if release.ControlPlaneLabel.In(version) {
		labels[ControlPlaneLabel] = ""
	}
	return c.MergePatch(ctx, NodePath(node), map[string]any{"metadata": map[string]any{"labels": labels}})
}

// Master returns what a node has of the master label and taint.
func (n NodeStatus) Master() (m model.Master) {
	if _, has := n.Labels[MasterLabel]; has {
		m |= model.MasterLabel
	}
	if slices.ContainsFunc(n.Taints, isNoSchedule(MasterLabel)) {
		if m |= model.MasterTaint; !slices.ContainsFunc(n.Taints, isNoSchedule(ControlPlaneLabel)) {
			m |= model.OnlyMasterTaint
		}
	}
	return m
}

// ReplaceMaster gives a node the successors of what is obsolete, in one request, so that it is never without a label or taint.
func (c *Client) ReplaceMaster(ctx context.Context, node string, obsolete model.Master) error {
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		var n corev1.Node
		if err := c.get(ctx, NodePath(node), &n); err != nil {
			return err
		}
		return c.MergePatch(ctx, NodePath(node), masterPatch(n, obsolete))
	})
}

func masterPatch(n corev1.Node, obsolete model.Master) map[string]any {
	due, labels, taints := StatusOf(n).Master()&obsolete, map[string]any{}, slices.Clone(n.Spec.Taints)
	if due&model.MasterLabel != 0 {
		labels[MasterLabel], labels[ControlPlaneLabel] = nil, n.Labels[ControlPlaneLabel]
	}
	if due&model.OnlyMasterTaint != 0 {
		taints = append(taints, noSchedule(ControlPlaneLabel))
	}
	if due&model.MasterTaint != 0 {
		taints = slices.DeleteFunc(taints, isNoSchedule(MasterLabel))
	}
	// Taints are replaced as a whole, so guard against concurrent changes.
	return map[string]any{"metadata": map[string]any{"resourceVersion": n.ResourceVersion, "labels": labels},
		"spec": map[string]any{"taints": taints}}
}

// RepelsPods reports whether someone has cordoned or tainted the node. The taints that reflect its conditions do not count.
func (n NodeStatus) RepelsPods() bool {
	return n.Cordoned || slices.ContainsFunc(n.Taints, func(t corev1.Taint) bool {
		return t.Effect != corev1.TaintEffectPreferNoSchedule && !strings.HasPrefix(t.Key, "node.")
	})
}
