package addons

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/lists"
)

// ConfigureProxy restarts an adopted kube-proxy pod with the file's settings. The first such step writes them to the ConfigMap, which
// running pods do not reload.
type ConfigureProxy struct {
	precond.Host
	is    model.ProxySettings
	early error // why it must wait for its turn
}

// ProxyRule proposes ConfigureProxy, for workers first. The order is fixed, so that an interrupted run resumes with the same node.
func ProxyRule(have, want model.Cluster) (out []plan.Step) {
	if !want.Origins.AdoptedKubeadm() {
		return nil
	}
	ids := lists.Where(want.IDs(), func(id model.HostID) bool { return have.Hosts[id].ProxySettings.Outdated != "" })
	if len(ids) == 0 {
		return nil
	}
	early := proxyInTurn(have, want)
	for _, id := range lists.Add(lists.Without(ids, want.Critical()), ids...) {
		h := have.Hosts[id]
		out = append(out, ConfigureProxy{precond.HostOf(want, id), h.ProxySettings, early})
		if early == nil && h.Up() && h.LeftOut == "" {
			early = fmt.Errorf("kube-proxy on %s must be updated first", id)
		}
	}
	return out
}

// proxyInTurn waits for the changes that could make good settings look like a failure.
func proxyInTurn(have, want model.Cluster) error {
	version := func(c model.Cluster) string { return c.Addons[goal.ProxyAddon].Or(model.Installed{}).Digest }
	if version(have) != version(want) {
		return errors.New("kube-proxy has not been upgraded yet")
	}
	for _, id := range want.Critical() {
		if model.Differs(have.Hosts[id].Components[model.APIServer].Running, want.Hosts[id].Components[model.APIServer].Running) {
			return fmt.Errorf("the API server on %s has not been updated yet", id)
		}
	}
	return nil
}

// afterProxySwitch keeps the cluster file from being stored while a switch to nftables may still be reverted. Only the difference from the
// stored file asks for that switch.
func afterProxySwitch(have, want model.Cluster) error {
	for _, id := range want.IDs() {
		if have.Hosts[id].ProxySettings.Switches {
			return precond.NotYet(have, id, fmt.Sprintf("kube-proxy on %s does not have its new settings yet", id))
		}
	}
	return nil
}

func (s ConfigureProxy) About() plan.About {
	return plan.About{Kind: "configure-proxy", Host: s.ID, Title: "update kube-proxy's settings", Why: s.is.Outdated,
		Exclusive: "kube-proxy", ChangesObjects: true, Limit: plan.DownloadLimit, Disturbance: plan.Disturbance{DeletesProxyPod: true}}
}

func (s ConfigureProxy) Need(c model.Cluster) error {
	if s.is.Refusal.Exists() {
		return plan.OperatorError{Err: s.is.Refusal}
	}
	if err := cmp.Or(s.Reach(c), s.early); err != nil {
		return err
	}
	if len(c.Serving()) == 0 {
		return precond.NoAPI(c, "")
	}
	if h := c.Hosts[s.ID]; !h.Runs(model.Kubelet) || !h.Node.Registered.Is(true) {
		return errors.New("its kubelet is not running pods yet")
	}
	return nil
}

func (s ConfigureProxy) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.ProxySettings = model.ProxySettings{} })
}

// Interim implements plan.Step. The control plane does not depend on kube-proxy.
func (s ConfigureProxy) Interim(*model.Cluster) {}

// Do waits for the new pod, so that it can revert the settings. Its failure ends the run, which would otherwise go on to the next node.
func (s ConfigureProxy) Do(ctx context.Context, e remote.Env) error {
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	config, err := beginRollout(ctx, e, c)
	if err != nil || !slices.Contains(config.Pending, string(s.ID)) {
		return err
	}
	return loadOrRevert(ctx, e, c, config)
}

func loadOrRevert(ctx context.Context, e remote.Env, c *kubeapi.Client, config kubeapi.ProxyConfig) error {
	err := loadProxy(ctx, e, c, config)
	if err == nil {
		return noteUpdated(ctx, c, string(e.ID()))
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	return fmt.Errorf("%w: %v; %s", remote.ErrBlocked, err, revertProxy(ctx, e, c))
}

// beginRollout writes the file's settings to the ConfigMap, unless it has them.
func beginRollout(ctx context.Context, e remote.Env, c *kubeapi.Client) (kubeapi.ProxyConfig, error) {
	stored, _, err := c.StoredFile(ctx)
	if err != nil {
		return kubeapi.ProxyConfig{}, err
	}
	return c.EditProxyConfig(ctx, func(p *kubeapi.ProxyConfig) {
		edit := addon.EditProxy(*p, e.Goal.File.Spec, stored.File)
		if len(edit.Changed) == 0 {
			return
		}
		if edit.To == "nftables" && edit.From != edit.To {
			p.FormerMode = edit.From
		}
		offerToNodes(p, edit.Text, e.Goal.Want)
	})
}

// offerToNodes replaces the configuration, and notes that every node has yet to load it.
func offerToNodes(p *kubeapi.ProxyConfig, text string, want model.Cluster) {
	p.Previous = p.Working()
	if p.Previous == p.Text {
		p.Behind = p.Pending
		p.Begun = time.Now().UTC().Truncate(time.Second)
	}

	p.Text = text
	p.Pending, p.Updated = nil, nil
	for _, id := range want.IDs() {
		if want.Hosts[id].Roles.Node() {
			p.Pending = append(p.Pending, string(id))
		}
	}
}

func noteUpdated(ctx context.Context, c *kubeapi.Client, node string) error {
	_, err := c.EditProxyConfig(ctx, func(p *kubeapi.ProxyConfig) {
		p.Pending, p.Updated = lists.Without(p.Pending, []string{node}), lists.Add(p.Updated, node)
	})
	return err
}

// revertProxy restores the previous settings in the ConfigMap and on the step's node, and describes the outcome.
func revertProxy(ctx context.Context, e remote.Env, c *kubeapi.Client) string {
	const next = "; correct the cluster file or the node, then apply again"
	node := string(e.ID())
	pods, unlisted := c.ProxyPods(ctx, "")
	config, err := c.EditProxyConfig(ctx, func(p *kubeapi.ProxyConfig) {
		if p.Previous != "" && p.Previous != p.Text {
			early := lists.Where(p.Pending, func(other string) bool { return unlisted != nil || startedSince(pods, other, p.Begun) })
			p.Text, p.Pending, p.Updated = p.Previous, lists.Set(slices.Concat(p.Behind, p.Updated, early, []string{node})), nil
		}
	})
	if err != nil {
		return "the previous settings could not be restored: " + err.Error() + next
	}
	if err = loadProxy(ctx, e, c, config); err == nil {
		err = noteUpdated(ctx, c, node)
	}
	switch {
	case err != nil:
		return "the ConfigMap has the previous settings again, but: " + err.Error() + next
	case len(config.Pending) > 1:
		return "this node and the ConfigMap have the previous settings again, but kube-proxy on " +
			strings.Join(lists.Without(config.Pending, []string{node}), ", ") + " may not have them until the next apply" + next
	}
	return "this node and the ConfigMap have the previous settings again" + next
}

// startedSince reports whether a node's kube-proxy has started since a time, or is about to. It then loads the ConfigMap out of turn.
func startedSince(pods []corev1.Pod, node string, since time.Time) bool {
	return slices.ContainsFunc(pods, func(p corev1.Pod) bool {
		all := p.Status.ContainerStatuses
		return p.Spec.NodeName == node && (len(all) == 0 || slices.ContainsFunc(all, func(s corev1.ContainerStatus) bool {
			return s.State.Running == nil || !s.State.Running.StartedAt.Time.Before(since)
		}))
	})
}
