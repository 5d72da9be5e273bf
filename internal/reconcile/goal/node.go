package goal

import (
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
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
	return (h.Node.PodCIDR == "" || n.PodCIDR == h.Node.PodCIDR) && (n.IsControlPlane() || !h.Node.ControlPlane) &&
		(n.CRISocket != "" || g.CRISocket(h) == "") && n.Fits(g.NodeSettings(id))
}

// CRISocket returns the value for kubeadm's annotation on a node, or "" if quorate sets none. Owners upgrade the oldest clusters with
// kubeadm, which fails without it.
func (g *Goal) CRISocket(h *Host) string {
	if !h.Inputs.Layout.Origins.AdoptedKubeadm() || h.Origin.Found() || release.Recent.In(g.Artifacts.Versions.Kubernetes) {
		return ""
	}
	return h.Inputs.Layout.Containerd.Endpoint()
}

// obsoleteMaster returns what kubeadm's upgrade to the goal's minor version replaces of the master label and taint. Those that the file
// lists for the host stay.
func (g *Goal) obsoleteMaster(h *Host) (m model.Master) {
	if !g.Layout.Origins.Kubeadm() || !h.Node.ControlPlane || h.Origin.Found() && !g.Upgraded {
		return 0
	}
	version, own := g.Artifacts.Versions.Kubernetes, g.NodeSettings(model.HostID(h.Node.Name))
	if release.NoMasterLabel.Is(version) {
		m |= model.MasterLabel
	}
	if release.ControlPlaneTaint.Is(version) {
		m |= model.OnlyMasterTaint
	}
	if release.NoMasterTaint.Is(version) {
		m |= model.MasterTaint | model.OnlyMasterTaint
	}
	return m &^ kubeapi.NodeStatus{Labels: own.Labels, Taints: own.Taints}.Master()
}
