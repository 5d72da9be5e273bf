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
	return g.hostOriginOf(h).nodeFits(h, g.NodeSettings(id), n)
}
