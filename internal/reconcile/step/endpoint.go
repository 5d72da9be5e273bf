package step

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
)

// PointAdmin points a host's admin kubeconfigs to the endpoint. It changes only the server in them.
type PointAdmin struct{ on }

func (s PointAdmin) About() plan.About {
	return plan.About{Kind: "point-admin", Host: s.ID, Title: "point admin.conf to the endpoint", Why: s.Want.AdminServer.Or("")}
}

func (s PointAdmin) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	return s.EndpointWorks(c)
}

func (s PointAdmin) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.AdminServer = s.Want.AdminServer })
}

// Interim implements plan.Step. Each file is replaced atomically.
func (s PointAdmin) Interim(*model.Cluster) {}

func (s PointAdmin) Do(ctx context.Context, e remote.Env) error {
	at := e.Goal.Layout.PKI
	for _, name := range []string{pki.AdminConf, pki.SuperAdminConf} {
		path := at.ConfFile(name)
		old, err := e.Host.ReadFile(ctx, path)
		if errors.Is(err, fs.ErrNotExist) || err == nil && len(old) == 0 {
			continue // kubeadm creates super-admin.conf only on the first control plane node
		}
		if err != nil {
			return err
		}
		text, err := kubeconfig.SetServer(old, s.Want.AdminServer.Or(""))
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if err := remote.Write(ctx, e, []host.File{{Path: path, Content: text, Mode: 0o600, Secret: true}}); err != nil {
			return err
		}
	}
	return nil
}

// pointAdmin proposes PointAdmin. A missing admin.conf is left to the step Certs.
func pointAdmin(have *model.Host, at on, _ model.Cluster) []plan.Step {
	if have.AdminServer.Is("") || !model.Differs(have.AdminServer, at.Want.AdminServer) {
		return nil
	}
	return []plan.Step{PointAdmin{at}}
}

// RestartProxy restarts a kube-proxy pod that still uses the server from its previous configuration. Its rules keep working during the
// restart.
type RestartProxy struct {
	on
	uses  string
	addon model.Known[model.Installed] // kube-proxy's desired configuration
	names model.Known[string]          // the server in it
}

func (s RestartProxy) About() plan.About {
	return plan.About{Kind: "restart-proxy", Host: s.ID, Title: "restart the kube-proxy pod",
		Why: "it still uses " + s.uses}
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
		forgetProxy(h, s.Want)
	})
}

// forgetProxy marks kube-proxy's server as unknown when the load balancer is external.
func forgetProxy(h, want *model.Host) {
	if !want.ProxyServer.Known() && h.ProxyServer.Or("") != "" {
		h.ProxyServer = model.Unknown[string]("the load balancer is external")
	}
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

// restartProxies proposes RestartProxy for each host that needs it. A kube-proxy whose server is unknown is left alone.
func restartProxies(have, want model.Cluster) (out []plan.Step) {
	for _, id := range want.IDs() {
		w := want.Hosts[id]
		h := have.Hosts[id]
		stays := w.EndpointUp.Is(true) && !w.ProxyServer.Known() && h.NameResolvesTo.Is(model.NoRoute) // still on quorate's load balancer
		if uses := h.ProxyServer.Or(""); uses != "" && (stays || model.Differs(h.ProxyServer, w.ProxyServer)) {
			out = append(out, RestartProxy{hostOf(want, id), uses, want.Addons[addon.AddonKubeProxy], want.Published.KubeProxy})
		}
	}
	return out
}

// documents maps each add-on to the fields of model.Published that it writes.
var documents = map[string][]func(*model.Published) *model.Known[string]{
	addon.AddonClusterInfo: {clusterInfo},
	addon.AddonKubeadm:     {clusterInfo, func(p *model.Published) *model.Known[string] { return &p.KubeadmConfig }},
	addon.AddonKubeProxy:   {func(p *model.Published) *model.Known[string] { return &p.KubeProxy }},
}

func clusterInfo(p *model.Published) *model.Known[string] { return &p.ClusterInfo }

// misleads reports whether one of an add-on's ConfigMaps has a server other than the desired one.
func misleads(name string, have, want model.Published) bool {
	return slices.ContainsFunc(documents[name], func(of func(*model.Published) *model.Known[string]) bool {
		return model.Differs(*of(&have), *of(&want))
	})
}

// publishes sets the servers that the ConfigMaps have once the add-on is applied.
func publishes(name string, to *model.Published, want model.Published) {
	for _, of := range documents[name] {
		if of(&want).Known() {
			*of(to) = *of(&want)
		}
	}
}

// everybodyReaches is the precondition for changing ConfigMaps that all nodes read: every reachable node has its node-local load
// balancer.
func (s Addon) everybodyReaches(c model.Cluster) error {
	if err := s.EndpointWorks(c); err != nil || !precond.WantsLocalLB(s.Want) {
		return err
	}
	for _, id := range c.IDs() {
		if h := c.Hosts[id]; h.Up() && h.Roles.Node() && h.Node.Registered.Is(true) && !h.HasLocalLB() {
			return fmt.Errorf("the node-local load balancer on %s, which the endpoint resolves to there, is not running yet", id)
		}
	}
	return nil
}

// opens is the precondition of a host's first node-local load balancer. Clients that used another route switch to it at once, so one
// without health checks waits until all API servers respond.
func (s Run) opens(c model.Cluster, h model.Host, serving []model.HostID, checks bool) error {
	if !h.Runs(model.Kubelet) || !precond.LeavesServer(c, s.ID) {
		return nil
	}
	if len(serving) == 0 {
		return precond.NoAPI(c, "")
	}
	wants := s.Want.Backends.Or(model.HostSet{})
	for _, id := range wants.List() {
		if b := c.Hosts[id]; !checks && !(b.Up() && b.Ready.Is(true)) {
			return precond.NotYet(c, id, fmt.Sprintf("the API server on %s does not respond yet", id))
		}
	}
	return precond.NamesServed(c, wants, serving)
}
