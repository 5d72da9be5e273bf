package kubeapi

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/retry"
)

// NodeSettings are the labels and taints that the cluster file gives a node.
type NodeSettings struct {
	Labels map[string]string
	Taints []corev1.Taint
}

// settingsKey is the annotation that lists a node's labels and taints from the file, so that they can be removed when they leave
// the file.
const settingsKey = "quorate.dev/settings"

const (
	labelMark = "label:"
	taintMark = "taint:"
)

func taintName(t corev1.Taint) string { return t.Key + ":" + string(t.Effect) }

// mark returns the annotation's value, or "" for none.
func (s NodeSettings) mark() string {
	var names []string
	for key := range s.Labels {
		names = append(names, labelMark+key)
	}
	for _, t := range s.Taints {
		names = append(names, taintMark+taintName(t))
	}
	slices.Sort(names)
	return strings.Join(names, ",")
}

// Fits reports whether a node has these settings, and no stale ones from the file. It ignores settings from other sources.
func (n NodeStatus) Fits(s NodeSettings) bool {
	for key, value := range s.Labels {
		if got, there := n.Labels[key]; !there || got != value {
			return false
		}
	}
	for _, t := range s.Taints {
		if !slices.ContainsFunc(n.Taints, func(o corev1.Taint) bool { return taintName(o) == taintName(t) && o.Value == t.Value }) {
			return false
		}
	}
	return n.Settings == s.mark()
}

// Configure applies a node's settings, and removes those that are no longer in the file. It retries if the kubelet or a controller
// changes the node meanwhile.
func (c *Client) Configure(ctx context.Context, node string, s NodeSettings) error {
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error { return c.configure(ctx, node, s) })
}

func (c *Client) configure(ctx context.Context, node string, s NodeSettings) error {
	var n corev1.Node
	if err := c.get(ctx, NodePath(node), &n); err != nil {
		return err
	}
	if StatusOf(n).Fits(s) {
		return nil
	}
	labels, before := map[string]any{}, strings.Split(n.Annotations[settingsKey], ",")
	for _, name := range before {
		if key, is := strings.CutPrefix(name, labelMark); is {
			labels[key] = nil
		}
	}
	for key, value := range s.Labels {
		labels[key] = value
	}
	taints := slices.DeleteFunc(slices.Clone(n.Spec.Taints), func(t corev1.Taint) bool {
		return slices.Contains(before, taintMark+taintName(t)) ||
			slices.ContainsFunc(s.Taints, func(o corev1.Taint) bool { return taintName(o) == taintName(t) })
	})
	var mark any // null removes the annotation
	if m := s.mark(); m != "" {
		mark = m
	}
	return c.MergePatch(ctx, NodePath(node), map[string]any{
		// Taints are replaced as a whole, so guard against concurrent changes.
		"metadata": map[string]any{"resourceVersion": n.ResourceVersion, "labels": labels, "annotations": map[string]any{settingsKey: mark}},
		"spec":     map[string]any{"taints": append(taints, s.Taints...)},
	})
}
