package addons

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/endpoint"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/wait"
)

// onTrial is a digest that matches no cluster file, so that the next apply rewrites the ConfigMap even if the change was taken back.
const onTrial = "trial"

// proxyGrace is how long a trial waits for kube-proxy to work with its current settings. An earlier step may have just restarted it.
const proxyGrace = 30 * time.Second

// rollsOutProxy reports whether the step restarts the existing kube-proxy pods. If they are to use a different server, RestartProxy does.
func (s Addon) rollsOutProxy(e remote.Env) bool {
	installed := e.Have.Addons[s.Name].Or(model.Installed{}).Digest != ""
	return s.Name == addon.AddonKubeProxy && installed && len(endpoint.ProxyRule(e.Have, e.Goal.Want)) == 0
}

// updatesProxy reports whether an add-on is the kube-proxy of a created cluster, and changes while its server stays the same.
func updatesProxy(have, want model.Cluster, name string) bool {
	digest := func(c model.Cluster) string { return c.Addons[name].Or(model.Installed{}).Digest }
	changes := digest(have) != "" && digest(have) != digest(want)
	return name == addon.AddonKubeProxy && changes && !want.Origins.AdoptedKubeadm() && !HasOtherServer(name, have.Published, want.Published)
}

// canReplaceProxy is the precondition of a trial.
func (s Addon) canReplaceProxy(c model.Cluster) error {
	if !s.updatesProxy {
		return nil
	}

	for _, v := range []model.Component{model.Containerd, model.Kubelet} {
		if s.Want.Runs(v) && !c.At(s.ID).Runs(v) {
			return fmt.Errorf("its %s is not running yet", v)
		}
	}
	for _, v := range []model.Component{model.ControllerManager, model.Scheduler} {
		if !slices.ContainsFunc(c.Critical(), func(id model.HostID) bool { return c.At(id).Runs(v) }) {
			return fmt.Errorf("no %s is known to be running yet", v)
		}
	}
	return nil
}

// tryProxySettings tries new settings on the step's node, before kubeadm gives them to all nodes. A rollout would not stop, because
// kube-proxy's pod is ready as soon as it starts.
func (s Addon) tryProxySettings(ctx context.Context, e remote.Env, c *kubeapi.Client, run addon.Kubeadm) error {
	if !s.updatesProxy || !s.rollsOutProxy(e) || e.Goal.Recovery != nil {
		return nil
	}

	image, _, err := c.ProxyImage(ctx)
	version := service.ImageVersion(image)
	upgrades := version != "" && version != service.ImageVersion(e.Goal.Base.ImageKubeProxy)
	if err != nil || image == "" || upgrades { // the settings may need the new version
		return err
	}

	text, err := addon.ProxyConfig(run)
	if err != nil {
		return err
	}
	config, err := c.ProxyConfig(ctx)
	switch {
	case errors.Is(err, fs.ErrNotExist): // kubeadm creates it again
		return nil
	case err != nil || text == config.Working():
		return err
	}

	why, err := whyNoTrial(ctx, e, image, config)
	if err != nil {
		return err
	}
	if why != "" {
		e.Say("warning: kube-proxy's new settings go to all nodes without a trial on %s: %s", s.ID, why)
		return nil
	}

	if err := c.NoteAddon(ctx, s.Name, onTrial); err != nil {
		return err
	}
	config, err = c.EditProxyConfig(ctx, func(p *kubeapi.ProxyConfig) { offerToNodes(p, text, e.Goal.Want) })
	if err != nil {
		return err
	}
	return loadOrRevert(ctx, e, c, config)
}

// whyNoTrial returns what could make good settings fail their trial, or "". An unfinished rollout is no reason, because any node that
// is down can cause one.
func whyNoTrial(ctx context.Context, e remote.Env, image string, config kubeapi.ProxyConfig) (string, error) {
	if wanted := e.Goal.Base.ImageKubeProxy; image != wanted {
		return fmt.Sprintf("the DaemonSet has the image %s, and they may need %s", image, wanted), nil
	}
	if len(config.Pending) > 0 { // an earlier trial may have stopped kube-proxy
		return "", nil
	}

	err := awaitCurrentProxy(ctx, e, config)
	if err == nil || errors.Is(err, errNotQueried) {
		return "", err
	}
	return "kube-proxy could not be verified there with the current ones: " + host.Reason(err, string(e.ID())), nil
}

func awaitCurrentProxy(ctx context.Context, e remote.Env, config kubeapi.ProxyConfig) error {
	var current proxyConfig
	if err := yaml.Unmarshal([]byte(config.Text), &current); err != nil {
		return fmt.Errorf("read its configuration: %w", err)
	}

	synced := func(ctx context.Context) error { return proxySynced(ctx, e, current) }
	if wait.Until(ctx, proxyGrace, synced) == nil {
		return nil
	}
	return synced(ctx) // the timeout may have cut the last query short
}
