package observe

import (
	"crypto/x509"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// createdUnits is a cluster that quorate creates with systemd units. Every other clusterOrigin embeds it, and overrides what differs.
type createdUnits struct{}

func (createdUnits) hosts() (added, adopted hostOrigin)                                 { return ownHost{}, adoptedHost{} }
func (createdUnits) addons(*Observation, *goal.Goal, *model.Cluster)                    {}
func (createdUnits) caKeyAdvice() string                                                { return "" }
func (createdUnits) stayBehind(*Observation) []string                                   { return nil }
func (createdUnits) notInTurn(*goal.Goal, *goal.Host, model.Move, inspect.Facts) string { return "" }

func (createdUnits) followers(*Observation, *goal.Goal, *model.Cluster, clone.Move, *model.Followers) {
}

func (createdUnits) foreignCert(cert *x509.Certificate, ca []byte, node string) string {
	switch {
	case !signed(cert, ca):
		return "its client certificate was not issued by this cluster's CA"
	case cert.Subject.CommonName != "system:node:"+node:
		return "its client certificate does not match this node's name"
	}
	return ""
}

// joinedByOthers is false until a file is stored, because quorate has created every node before that.
func (createdUnits) joinedByOthers(o *Observation) bool { return len(o.API.Applied) > 0 }

func (createdUnits) takeOver(_, it string) string {
	return "drain " + it + ", delete the node, reinstall the machine, and add to spec.hosts in the file:"
}

func (createdUnits) noSwap(g *goal.Goal) string {
	if release.Compare(g.Artifacts.Versions.Of(model.Etcd.String()), checksRecipient) < 0 {
		return "a swap needs etcd " + checksRecipient + " or later"
	}
	return ""
}

// createdKubeadm is a cluster that quorate creates with kubeadm.
type createdKubeadm struct{ createdUnits }

func (createdKubeadm) takeOver(_, _ string) string { return "add to spec.hosts in the file:" }

// ownHost is a host that quorate sets up.
type ownHost struct{}

func (ownHost) complete(*model.Host, inspect.Facts) {}
func (ownHost) portAdvice(model.Component) string   { return "; stop it first" }

func (ownHost) system(want *goal.Host, f inspect.Facts) model.Known[model.Installed] {
	if !slices.ContainsFunc(want.System.Files, func(file host.File) bool { return f.Sums[file.Path] != "" }) {
		return model.NotInstalled()
	}
	return settings(want, f)
}

func (ownHost) obstacle(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
	return firstObstacle(g, o, id, f, occupied(g, o, id, f, g.Layout, g.Layout.WithCRIO()))
}

func (ownHost) leftOut(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
	return twin(g, o, id, f, true)
}

// unready returns the problems that would keep a machine from becoming a node.
func (ownHost) unready(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) []string {
	swap := ""
	if fail, set := g.File.Spec.KubeletConfiguration["failSwapOn"]; f.Swap && !(set && fail == false) {
		swap = "swap is on, which prevents the kubelet from starting; run `swapoff -a` and remove it from /etc/fstab, or set " +
			"kubeletConfiguration.failSwapOn: false"
	}
	return lists.Without([]string{unheard(g, o, g.Hosts[id], id, f), swap, twin(g, o, id, f, false)}, []string{""})
}

// managedEtcd is an etcd whose members quorate or kubeadm sets up. They are named after their hosts.
type managedEtcd struct{}

func (managedEtcd) removed(earlier []kubeapi.Departed) []kubeapi.Departed              { return earlier }
func (managedEtcd) outdatedServers(_ *goal.Goal, _, _ model.Known[model.Route]) string { return "" }
func (managedEtcd) outdatedEndpoints(*Observation, *goal.Goal, []string) []string      { return nil }

func (managedEtcd) withCAKey(_ *goal.Goal, _ map[model.HostID]inspect.Facts, files map[string][]byte) map[string][]byte {
	return files
}

func (managedEtcd) renamed(o *Observation, id model.HostID, f inspect.Facts) string {
	if f.MemberName == "" || f.MemberName == string(id) {
		return ""
	}
	return fmt.Sprintf("it was set up as %s, and a host cannot be renamed: restore the name %s in the file%s", f.MemberName,
		f.MemberName, orReplace(o, id, f, "as "+string(id)))
}

func (managedEtcd) misplaced(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
	address, listed := g.Hosts[id].Node.Address, peerAddress(o.Etcd.Members[id])
	if !f.Data || listed == "" || listed == address {
		return ""
	}
	return fmt.Sprintf("its etcd member is listed at %s, which quorate cannot change to %s; change its peer URL with "+
		"etcdctl member update%s", listed, address, orReplace(o, id, f, "with its new address"))
}
