package observe

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// LostNodeFiles reports a node whose kubelet has lost its files, and what else is gone with them.
func (o *Observation) LostNodeFiles(id model.HostID) (finding.Finding, bool) {
	g, f, h := o.Goal, o.Facts[id], o.Goal.Host(id)
	if len(f.KubeletFiles.Lost)+len(f.KubeletFiles.Custom) == 0 || h.Services[model.Kubelet] == nil || !h.Origin.Found() && !f.Ours() {
		return finding.Finding{}, false
	}
	fix := "run `quorate apply`, which rejoins the node with the container runtime and the kubelet that it has"
	byApply := false
	switch manual := manualRejoin(g, o, id, f); {
	case manual != "":
		fix = manual
	case o.Have.ControlPlaneLost() != nil:
		const restore = "run `quorate etcd restore %s`, with the snapshot's archive of keys beside it; or run `quorate backup restore` " +
			"if the cluster has a backup location"
		fix = fmt.Sprintf(restore, "SNAPSHOT")
		if on, has := lists.Find(o.IDs(), func(id model.HostID) bool { return o.Facts[id].EtcdSnapshot != "" }); has {
			fix = fmt.Sprintf(restore, host.Quote(string(on)+":"+plain.Line(o.Facts[on].EtcdSnapshot))) +
				"; or choose another snapshot from `quorate etcd snapshot list`, which shows those that have keys"
		}
	case h.Node.ControlPlane && o.Shared == nil:
		fix = "bring back a control plane node that has the keys, or copy " + g.Layout.Kubernetes + " from a backup's archive of keys to " +
			"this host; then run `quorate apply`"
	default:
		byApply = true
	}
	return finding.Finding{Problem: whatIsGone(g, id, f), Fix: fix, ByApply: byApply}, true
}

func whatIsGone(g *goal.Goal, id model.HostID, f inspect.Facts) string {
	h := g.Host(id)
	lost := slices.Concat(f.KubeletFiles.Lost, f.KubeletFiles.Custom)
	what := "the kubelet's files (" + plain.Line(strings.Join(lost, ", ")) + ") are gone"
	if h.Node.ControlPlane && f.Files[g.Layout.PKI.SAKey] == nil {
		if what = "the cluster's keys and " + what; h.Node.Etcd && !f.Data {
			what = "etcd's data, " + what
		}
	}
	if g.Layout.Origins.Kubeadm() && lostKubeconfig(g, f) && f.KubeletCert == nil {
		what += ", as after kubeadm reset"
	}
	return what
}

func lostKubeconfig(g *goal.Goal, f inspect.Facts) bool {
	return slices.Contains(f.KubeletFiles.Lost, g.Layout.Kubelet.Kubeconfig)
}

// manualRejoin returns what the operator has to do if quorate cannot write the files that an adopted kubelet has lost, or "".
func manualRejoin(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
	files, h := f.KubeletFiles, g.Host(id)
	socket := o.API.Nodes[id].CRISocket
	docker := slices.Contains(files.Runtimes, "cri-docker") ||
		len(files.Runtimes) > 0 && !release.NoDockershim.In(g.Artifacts.Versions.Kubernetes)
	switch {
	case h.Origin != model.FoundPods:
	case len(files.Custom) > 0:
		return fmt.Sprintf("copy %s from a backup, or from another node with this node's name and address in place of the other's; then run "+
			"`quorate apply`", plain.Line(strings.Join(files.Custom, " and ")))
	case lostKubeconfig(g, f) && h.Services[model.Nginx].IsAdopted() && !f.Up(model.Nginx) && len(f.PodServers) == 0:
		// quorate does not copy it, because one worker could then run anything on another.
		return "its proxy for the API servers is not running: copy the proxy's manifest from another worker to " + g.Layout.Kubelet.Manifests +
			", or start it if it is a unit; then run `quorate apply`"
	case len(files.Lost) > 0 && docker && (socket == "" || strings.Contains(socket, "docker")):
		return "quorate cannot configure a kubelet for Docker: copy " + g.Layout.Kubelet.Flags + " and " + g.Layout.Kubelet.Config +
			" from a similar node, with this node's name and address in place of the other's; then run `quorate apply`"
	}
	return ""
}
