package goal

import (
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// NodeSettings returns the labels and taints that the file specifies for a host's node.
func (g *Goal) NodeSettings(id model.HostID) kubeapi.NodeSettings {
	h, _ := g.File.Host(string(id))
	return kubeapi.NodeSettings{Labels: h.Labels, Taints: lists.Map(h.Taints, func(t spec.Taint) corev1.Taint {
		return corev1.Taint{Key: t.Key, Value: t.Value, Effect: corev1.TaintEffect(t.Effect)}
	})}
}

// NodeFits reports whether a node has the desired pod CIDR, labels and taints.
func (g *Goal) NodeFits(id model.HostID, n kubeapi.NodeStatus) bool {
	h := g.Host(id)
	if h.Origin.Found() && g.Layout.Origins.Cloned(model.Kubelet) { // quorate does not manage the labels of such a node
		return true
	}
	_, labelled := n.Labels[kubeapi.ControlPlaneLabel]
	return (h.Node.PodCIDR == "" || n.PodCIDR == h.Node.PodCIDR) && (labelled || !h.Node.ControlPlane) && n.Fits(g.NodeSettings(id))
}
