package endpoint

import (
	"context"
	"errors"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
)

// RestartProxy restarts a kube-proxy pod that still uses the server from its previous configuration. Its rules keep working during the
// restart.
type RestartProxy struct {
	precond.Host
	uses  string
	addon model.Known[model.Installed] // kube-proxy's desired configuration
	names model.Known[string]          // the server in it
}

func (s RestartProxy) About() plan.About {
	return plan.About{Kind: "restart-proxy", Host: s.ID, Title: "restart the kube-proxy pod",
		Why: "it still uses " + s.uses, Disturbance: plan.Disturbance{DeletesProxyPod: true}}
}

func (s RestartProxy) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	switch {
	case len(c.Serving()) == 0:
		return precond.NoAPI(c, "")
	case !model.Same(c.Addons[addon.AddonKubeProxy], s.addon) || s.names.Known() && !c.Published.KubeProxy.Is(s.names.Or("")):
		return errors.New("the kube-proxy configuration has not been updated yet")
	}
	return s.EndpointWorks(c)
}

func (s RestartProxy) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if s.Want.ProxyServer.Known() {
			h.ProxyServer = s.Want.ProxyServer
			return
		}
		precond.ForgetProxy(h, s.Want)
	})
}

// Interim implements plan.Step. kube-proxy's rules stay in the kernel.
func (s RestartProxy) Interim(*model.Cluster) {}

// Do implements Action. It deletes the pod, which the DaemonSet replaces.
func (s RestartProxy) Do(ctx context.Context, e remote.Env) error {
	if s.Want.ProxyServer.Known() { // an external load balancer was tried when the host was observed
		if err := tryEndpoint(ctx, e); err != nil {
			return err
		}
	}
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	return c.RestartPods(ctx, "kube-system", "k8s-app=kube-proxy", string(s.ID))
}

// ProxyRule proposes RestartProxy for each host that needs it. A kube-proxy whose server is unknown is left alone.
func ProxyRule(have, want model.Cluster) (out []plan.Step) {
	for _, id := range want.IDs() {
		w := want.Hosts[id]
		h := have.Hosts[id]
		stays := w.EndpointUp.Is(true) && !w.ProxyServer.Known() && h.NameResolvesTo.Is(model.NoRoute) // still on quorate's load balancer
		if uses := h.ProxyServer.Or(""); uses != "" && (stays || model.Differs(h.ProxyServer, w.ProxyServer)) {
			out = append(out, RestartProxy{precond.HostOf(want, id), uses, want.Addons[addon.AddonKubeProxy], want.Published.KubeProxy})
		}
	}
	return out
}
