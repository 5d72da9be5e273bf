package step

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/component"
)

// adoptedCluster is what all adopted clusters have in common.
type adoptedCluster struct{ created }

func (adoptedCluster) canStart(have, want *model.Host) error {
	if want.Roles.Has(model.ControlPlane) && have.Keys.Is(model.NoKeys) && want.Keys.Not(model.NoKeys) {
		return errors.New("it does not have the cluster's keys yet")
	}
	return nil
}

// repointsKubelet holds for a kubelet that uses a server directly, an unmanaged load balancer, or a former endpoint.
func (adoptedCluster) repointsKubelet(have, want *model.Host) bool {
	to, by := want.Via.Or(model.Route{}).Kind, have.Via.Or(model.Route{}).Kind
	other := model.Differs(have.KubeletServer, want.KubeletServer)
	moves := to == model.LocalBalancer || to == model.SharedAddress || to == model.FixedServer && other
	return moves && (by == model.FixedServer || by == model.SharedBalancer || other)
}

// drainAPIServer is needed because an adopted API server gives load balancers no notice.
func (adoptedCluster) drainAPIServer(ctx context.Context, e Env, o on) (string, error) {
	return lingerScript + "\n", o.gatePod(ctx, e)
}

// adoptedHost is a host that was set up outside quorate.
type adoptedHost struct{}

func (adoptedHost) system(string) (title, why string) {
	return "add the cluster's host names to " + goal.HostsPath, ""
}

func (adoptedHost) settle(ctx context.Context, e Env, s System, h *goal.Host) error {
	return s.names(ctx, e, h)
}

// checkRuntime has nothing to check: the host's kubelet already works with it.
func (adoptedHost) checkRuntime(context.Context, Env, component.Inputs) error { return nil }

func (adoptedHost) promote(ctx context.Context, e Env, o on, h *goal.Host) ([]host.File, error) {
	return e.origin().carry(ctx, e, o, h)
}

// installKubeVIP does not add kube-vip to an adopted node.
func (adoptedHost) installKubeVIP(RunKubeVIP) []plan.Step { return nil }

// etcdTools installs quorate's, because the host may have them only in an image.
func (adoptedHost) etcdTools(ctx context.Context, e Env) error {
	if err := linkEtcdTools(ctx, e); err != nil {
		return err
	}
	return checkEtcdutl(ctx, e.Host, e.Goal.Layout)
}

func (adoptedHost) cleanup() string { return cleanFound() }

func (adoptedHost) leftInPlace() string {
	return "; its runtime, packages and pod network are left in place and listed"
}

// canChangeRole refuses, because a cleanup leaves too much for the host to rejoin as a new one.
func (adoptedHost) canChangeRole() error {
	return precond.Operator("it was set up outside quorate, so its role cannot change while it is in the file: " +
		"remove it and apply, then join it in its new role with kubeadm, and add it to the file again")
}

// canLose refuses, because no step points the host to another server.
func (adoptedHost) canLose(id, server model.HostID) error {
	return precond.Operator(fmt.Sprintf("%s reaches the API only through the address of %s. Point it elsewhere first: "+
		"if the cluster has no endpoint, add one (controlPlaneEndpoint and loadBalancer in the file); if that address is the endpoint, move "+
		"it to another machine", id, server))
}
