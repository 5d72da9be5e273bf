package step

import (
	"context"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// clusterOrigin is the part of the steps that depends on who set up the cluster.
type clusterOrigin interface {
	// addon completes the step for an add-on, and run that for some components of a host.
	addon(s Addon, have, want model.Cluster) plan.Step
	run(s *Run, have *model.Host)
	// behind marks the add-ons that record versions as outdated.
	behind(have *model.Cluster)
	// renewal is the value of About.Exclusive for new certificates.
	renewal() string
	// repointsKubelet reports whether an adopted kubelet is to use another server.
	repointsKubelet(have, want *model.Host) bool

	// These are additional preconditions: for issuing certificates, for starting any component, for changing the version of a controller
	// manager or scheduler, and for beginning and finishing a host's move.
	canIssue(c model.Cluster) error
	canStart(have, want *model.Host) error
	canChangeController(o on, c model.Cluster, h *model.Host, v model.Component) error
	canMove(have, want model.Cluster, id model.HostID) error
	canFinishMove(have, want model.Cluster, id model.HostID) error

	// installBinaries implements Binaries.Do. carry checks a new host, and reads the files that it needs from another one.
	installBinaries(ctx context.Context, e Env, s Binaries, h *goal.Host) error
	carry(ctx context.Context, e Env, o on, h *goal.Host) ([]host.File, error)
	// kubeadmConfig returns the existing configuration that is the input of kubeadm's phases; nil if quorate generates that.
	kubeadmConfig(ctx context.Context, e Env) ([]byte, error)
	// amend edits the manifest of a static pod. Unless that is enough, kubeadm then writes it.
	amend(ctx context.Context, e Env, s Run, h *goal.Host, v model.Component) (enough bool, err error)
	// reread restarts a static pod of which only the keys have changed, and gateForKeys drains an API server that restarts with such an
	// etcd. Each reports whether it has done so.
	reread(ctx context.Context, e Env, s Run, v model.Component) (bool, error)
	gateForKeys(ctx context.Context, e Env, s Run) (bool, error)
	// drainAPIServer tells load balancers that a host's API server is about to stop. It returns shell code that waits for them.
	drainAPIServer(ctx context.Context, e Env, o on) (string, error)
	// cleanup returns the cleanup script for a host.
	cleanup(of hostOrigin) string
}

func clusterOriginOf(of model.Origins) clusterOrigin {
	return model.ForCluster[clusterOrigin](of, created{}, created{}, adoptedKubeadm{}, adoptedUnits{})
}

func (e Env) origin() clusterOrigin { return clusterOriginOf(e.Goal.Layout.Origins) }

// hostOrigin is the part of the steps that depends on who set up a host.
type hostOrigin interface {
	// system describes the step System, and settle implements System.Do.
	system(wrong string) (title, why string)
	settle(ctx context.Context, e Env, s System, h *goal.Host) error
	// checkRuntime checks a container runtime that the host already had.
	checkRuntime(ctx context.Context, e Env, of component.Inputs) error
	// promote returns the files that a worker needs besides the keys, if it becomes a control plane node in place.
	promote(ctx context.Context, e Env, o on, h *goal.Host) ([]host.File, error)
	// installKubeVIP proposes the step for a control plane node that has no kube-vip.
	installKubeVIP(s RunKubeVIP) []plan.Step
	// etcdTools provides the binaries that read the data of a stopped static pod or managed unit.
	etcdTools(ctx context.Context, e Env) error
	// cleanup returns the cleanup script, and leftInPlace describes what it does not remove.
	cleanup() string
	leftInPlace() string
	// canChangeRole is the precondition for losing a role while the host stays in the file.
	canChangeRole() error
	// canLose is the precondition for stopping the API server that is the host's only one.
	canLose(id, server model.HostID) error
}

func hostOriginOf(of model.Origin) hostOrigin {
	return model.ForHost[hostOrigin](of, ownHost{}, adoptedHost{}, adoptedHost{})
}

// etcdOrigin is the part of the steps that depends on who set up etcd.
type etcdOrigin interface {
	// join proposes the steps that make a host a member.
	join(have *model.Host, at on) []plan.Step
	// canStart and canRemove are the preconditions for starting and removing a member.
	canStart(s Run, c model.Cluster, h model.Host) error
	canRemove(s RemoveMember, c model.Cluster) error
	// saveFirst adds a snapshot to a step that begins an upgrade.
	saveFirst(s *Run)

	// tools provides the binaries that read a stopped member's data, and canSave checks those that save a snapshot.
	tools(ctx context.Context, e Env, on hostOrigin) error
	canSave(ctx context.Context, h host.Host, at layout.Layout) error
	// servingPair returns the certificate and key with which a recovery starts a temporary member; none for those of the layout.
	servingPair(ctx context.Context, e Env) ([]string, error)
	// listInPod and listInKubeadm update the members in an adopted API server's manifest, and in kubeadm's configuration.
	listInPod(e Env, s Run, pod edit.Pod) (edit.Pod, error)
	listInKubeadm(e Env, doc *kubeadm.Document)
	// beforeClone prepares a host for a cloned unit, clonePair completes the replacements in its files, and cloneNeeds returns the paths
	// that it needs besides its binary.
	beforeClone(ctx context.Context, e Env, s Run, v model.Component) error
	clonePair(p clone.Pair) clone.Pair
	cloneNeeds(at layout.Layout, v model.Component, u edit.Unit) []string
	// cleanup returns the shell functions with which a cleanup ends and backs up the member.
	cleanup() string
}

func etcdOriginOf(of model.Origins) etcdOrigin {
	return model.ForEtcd[etcdOrigin](of, managedEtcd{}, etcdUnit{}, etcdBesidePods{}, unmanagedEtcd{})
}

func (e Env) etcdOrigin() etcdOrigin { return etcdOriginOf(e.Goal.Layout.Origins) }
