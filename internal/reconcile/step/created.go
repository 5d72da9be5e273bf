package step

import (
	"cmp"
	"context"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/render/kubeadm"
)

// created is a cluster that quorate creates. Every other clusterOrigin embeds it, and overrides what differs.
type created struct{}

func (created) run(*Run, *model.Host)                                                     {}
func (created) behind(*model.Cluster)                                                     {}
func (created) renewal() string                                                           { return "" }
func (created) repointsKubelet(_, _ *model.Host) bool                                     { return false }
func (created) canIssue(model.Cluster) error                                              { return nil }
func (created) canStart(_, _ *model.Host) error                                           { return nil }
func (created) canChangeController(on, model.Cluster, *model.Host, model.Component) error { return nil }
func (created) canMove(_, _ model.Cluster, _ model.HostID) error                          { return nil }
func (created) canFinishMove(_, _ model.Cluster, _ model.HostID) error                    { return nil }
func (created) carry(context.Context, Env, on, *goal.Host) ([]host.File, error)           { return nil, nil }
func (created) kubeadmConfig(context.Context, Env) ([]byte, error)                        { return nil, nil }
func (created) reread(context.Context, Env, Run, model.Component) (bool, error)           { return false, nil }
func (created) gateForKeys(context.Context, Env, Run) (bool, error)                       { return false, nil }
func (created) drainAPIServer(context.Context, Env, on) (string, error)                   { return "", nil }
func (created) cleanup(of hostOrigin) string                                              { return of.cleanup() }

func (created) addon(s Addon, have, want model.Cluster) plan.Step {
	s.early = addonInTurn(have, want, s.on, s.Name)
	return s
}

func (created) installBinaries(ctx context.Context, e Env, s Binaries, h *goal.Host) error {
	return s.install(ctx, e, h)
}

// ownHost is a host that quorate sets up.
type ownHost struct{}

func (ownHost) promote(context.Context, Env, on, *goal.Host) ([]host.File, error) { return nil, nil }
func (ownHost) installKubeVIP(s RunKubeVIP) []plan.Step                           { return []plan.Step{s} }
func (ownHost) etcdTools(context.Context, Env) error                              { return nil }
func (ownHost) cleanup() string                                                   { return cleanOwn() }
func (ownHost) leftInPlace() string                                               { return "" }
func (ownHost) canChangeRole() error                                              { return nil }
func (ownHost) canLose(_, _ model.HostID) error                                   { return nil }

func (ownHost) system(wrong string) (title, why string) {
	return "apply system settings", cmp.Or(wrong, "kernel modules, sysctls, cluster host names")
}

func (ownHost) settle(ctx context.Context, e Env, s System, h *goal.Host) error {
	return s.settings(ctx, e, h)
}

// managedEtcd is an etcd whose members quorate or kubeadm sets up.
type managedEtcd struct{}

func (managedEtcd) tools(ctx context.Context, e Env, on hostOrigin) error {
	return on.etcdTools(ctx, e)
}
func (managedEtcd) canSave(context.Context, host.Host, layout.Layout) error      { return nil }
func (managedEtcd) servingPair(context.Context, Env) ([]string, error)           { return nil, nil }
func (managedEtcd) listInPod(_ Env, _ Run, pod edit.Pod) (edit.Pod, error)       { return pod, nil }
func (managedEtcd) listInKubeadm(Env, *kubeadm.Document)                         {}
func (managedEtcd) beforeClone(context.Context, Env, Run, model.Component) error { return nil }

func (managedEtcd) cleanup() string { return "end_etcd_unit() { :; }\nkeep_etcd_unit() { :; }\n" }

func (managedEtcd) saveFirst(s *Run) {
	s.saves, s.why = true, s.why+"; an etcd snapshot is saved first"
}
