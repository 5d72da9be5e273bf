package observe

import (
	"crypto/x509"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/render/clone"
)

// clusterOrigin is the part of an observation that depends on who set up the cluster.
type clusterOrigin interface {
	// hosts returns the origins of a host that quorate sets up, and of an adopted one.
	hosts() (added, adopted hostOrigin)
	// addons corrects the state of the add-ons that are edited rather than rendered.
	addons(o *Observation, g *goal.Goal, c *model.Cluster)
	// foreignCert returns why a kubelet's client certificate is not valid for this node; "" if it is, or if that is unknown.
	foreignCert(cert *x509.Certificate, ca []byte, node string) string
	// joinedByOthers reports whether a node that no stored file lists was joined outside quorate. takeOver is the advice for having
	// quorate manage such nodes.
	joinedByOthers(o *Observation) bool
	takeOver(names, it string) string
	// caKeyAdvice completes the advice for a missing key of the Kubernetes CA.
	caKeyAdvice() string
	// stayBehind lists the clients that still use a former endpoint, and that no step will move.
	stayBehind(o *Observation) []string
	// notInTurn returns why a host cannot move while it still has its previous address, and noSwap why etcd's members cannot take each
	// other's addresses; "" if they can.
	notInTurn(g *goal.Goal, h *goal.Host, m model.Move, f inspect.Facts) string
	noSwap(g *goal.Goal) string
	// followers adds the configurations that quorate does not render, and that have the previous address of a host.
	followers(o *Observation, g *goal.Goal, c *model.Cluster, m clone.Move, found *model.Followers)
}

func clusterOriginOf(g *goal.Goal) clusterOrigin {
	return model.ForCluster[clusterOrigin](g.Layout.Origins, createdUnits{}, createdKubeadm{}, adoptedKubeadm{}, adoptedUnits{})
}

// hostOrigin interprets the facts about a host, depending on who set it up.
type hostOrigin interface {
	system(want *goal.Host, f inspect.Facts) model.Known[model.Installed]
	// obstacle blocks the plan, and leftOut only skips the host. unready lists the problems to fix first.
	obstacle(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string
	leftOut(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string
	unready(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) []string
	// portAdvice completes the message about another process on a component's port.
	portAdvice(v model.Component) string
	// complete runs once the rest of the host's state is known.
	complete(h *model.Host, f inspect.Facts)
}

func hostOriginOf(g *goal.Goal, of model.Origin) hostOrigin {
	added, adopted := clusterOriginOf(g).hosts()
	return model.ForHost[hostOrigin](of, added, adopted, unmanagedMember{})
}

// etcdOrigin is the part of an observation that depends on who set up etcd.
type etcdOrigin interface {
	// hostOf returns the host of a member that has a peer URL.
	hostOf(o *Observation, m etcd.Member) model.HostID
	// renamed and misplaced return the obstacle if a host's member has another name or address than the file specifies, or "".
	renamed(o *Observation, id model.HostID, f inspect.Facts) string
	misplaced(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string
	// orphans implements EtcdView.Orphans, and removed returns those hosts of an earlier file that may need a cleanup.
	orphans(v EtcdView, file *spec.Cluster) []kubeapi.Departed
	removed(earlier []kubeapi.Departed) []kubeapi.Departed
	// unlisted implements Observation.unlisted.
	unlisted(o *Observation, g *goal.Goal, id model.HostID) bool
	// route returns a running API server's route to etcd.
	route(o *Observation, g *goal.Goal, id model.HostID, f inspect.Facts) model.Route
	// hushed filters the URLs that timed out down to those at which etcd should have responded.
	hushed(o *Observation, g *goal.Goal, urls []string) []string
	// withCAKey adds the key of etcd's CA to the files of a control plane node, if it is kept elsewhere.
	withCAKey(g *goal.Goal, facts map[model.HostID]inspect.Facts, files map[string][]byte) map[string][]byte
	// outdatedServers and outdatedEndpoints describe how an adopted API server's list of members, and that in kubeadm's configuration,
	// must be edited.
	outdatedServers(g *goal.Goal, is, want model.Known[model.Route]) string
	outdatedEndpoints(o *Observation, g *goal.Goal, urls []string) []string
}

func etcdOriginOf(of model.Origins) etcdOrigin {
	return model.ForEtcd[etcdOrigin](of, managedEtcd{}, etcdUnit{}, etcdBesidePods{}, unmanagedEtcd{})
}

// originOf returns who set up a host. For a removed host, that follows from whether this file or an earlier one lists it as adopted. A
// cloned host has the origin of its original.
func (o *Observation) originOf(g *goal.Goal, id model.HostID) model.Origin {
	if h, wanted := g.Hosts[id]; wanted {
		return h.Origin
	}
	if d, _ := o.API.Left(id); d.Found && !o.Facts[id].Ours() || g.Layout.Origins.Cloned(model.Kubelet) {
		return max(g.Layout.Origins[model.Kubelet], model.FoundPods) // an adopted origin, even if the file no longer has spec.adopted
	}
	return g.File.OriginOf(string(id), o.Facts[id].Ours())
}
