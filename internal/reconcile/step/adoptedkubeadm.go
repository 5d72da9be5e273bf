package step

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/render/addon"
)

// adoptedKubeadm is a cluster that was adopted from kubeadm.
type adoptedKubeadm struct{ adoptedCluster }

// addon edits kubeadm's add-ons rather than rendering them. Only their workloads wait for their turn in an upgrade.
func (adoptedKubeadm) addon(s Addon, have, want model.Cluster) plan.Step {
	if s.Name == goal.ProxyAddon || s.Name == goal.DNSAddon {
		s.early = addonInTurn(have, want, s.on, s.Name)
	}
	if !slices.Contains(byKubeadm, s.Name) {
		return s
	}
	if !model.Same(have.Addons[s.Name], want.Addons[s.Name]) {
		s.names = model.Published{} // publish the endpoint only once the certificates include it
	}
	return EditAddon{s}
}

func (adoptedKubeadm) behind(have *model.Cluster) {
	have.Addons[addon.AddonKubeadm] = model.Valid("lacks the versions")
}

// repointsKubelet also moves the kubelet of a promoted worker to its own API server.
func (o adoptedKubeadm) repointsKubelet(have, want *model.Host) bool {
	promoted := want.Via.Or(model.Route{}).Kind == model.OwnServer && have.Via.Or(model.Route{}).Kind == model.FixedServer
	return promoted || o.adoptedCluster.repointsKubelet(have, want)
}

func (adoptedKubeadm) canIssue(c model.Cluster) error {
	if c.Addons[addon.AddonKubeadm].Not(model.Installed{Digest: service.AsFound, Valid: true}) {
		return errors.New("the names from the file are not in the kubeadm configuration yet")
	}
	return nil
}

func (adoptedKubeadm) installBinaries(ctx context.Context, e Env, s Binaries, h *goal.Host) error {
	return s.withPlugins(ctx, e, h)
}

func (adoptedKubeadm) carry(ctx context.Context, e Env, o on, h *goal.Host) ([]host.File, error) {
	return o.volumes(ctx, e, h)
}

func (adoptedKubeadm) kubeadmConfig(ctx context.Context, e Env) ([]byte, error) {
	c, err := e.API(ctx)
	if err != nil {
		if text, err := restoredKubeadm(ctx, e); err == nil {
			return text, nil
		}
		return nil, fmt.Errorf("read the kubeadm configuration from the cluster: %w", err)
	}
	return c.KubeadmConfiguration(ctx)
}

func (adoptedKubeadm) amend(ctx context.Context, e Env, s Run, h *goal.Host, v model.Component) (enough bool, err error) {
	return s.amendFound(ctx, e, h, v, h.Services[v])
}

// reread ends the pod's process, which leaves its manifest unchanged.
func (adoptedKubeadm) reread(ctx context.Context, e Env, s Run, v model.Component) (bool, error) {
	if !s.onlyRereads(e, v) {
		return false, nil
	}
	return true, s.restartFoundPod(ctx, e, v)
}

func (adoptedKubeadm) gateForKeys(ctx context.Context, e Env, s Run) (bool, error) {
	if s.Set[0] != model.Etcd || e.Have.At(s.ID).Components[model.Etcd].Running != model.OlderKeys() {
		return false, nil
	}
	return true, s.gatePod(ctx, e)
}
