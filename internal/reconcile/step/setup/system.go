package setup

import (
	"cmp"
	"context"
	_ "embed"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// System applies the host's system settings: kernel modules, sysctls, host names and directories.
type System struct {
	precond.Host
	origin model.Origin
	wrong  string // which setting has drifted, if that is known
	joins  bool   // it is a new node of an adopted cluster
}

func (s System) About() plan.About {
	title, why := "apply system settings", cmp.Or(s.wrong, "kernel modules, sysctls, cluster host names")
	if s.joins {
		why += "; any image pull settings of a control plane node"
	}
	if s.origin.Found() {
		title, why = "add the cluster's host names to "+goal.HostsPath, ""
	}
	return plan.About{Kind: "system", Host: s.ID, Title: title, Why: why}
}

func (s System) Need(c model.Cluster) error {
	return cmp.Or(s.Reach(c), s.Equipped(c), s.ExternalWorks(c), s.NameReady(c))
}

func (s System) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.System, h.Clean = s.Want.System, model.Is(false) // it includes the marker file
		if h.Marked.Known() {
			SetMarked(h)
		}
		s.renamed(*c, h)
	})
}

func (s System) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.System = model.Unknown[model.Installed]("being changed") })
}

func (s System) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	if h.Origin.Found() {
		return s.names(ctx, e, h)
	}
	return s.settings(ctx, e, h)
}

// enter writes the host's system files and the extra ones in more, and returns the previous content of its hosts file.
func (s System) enter(ctx context.Context, e remote.Env, h *goal.Host, more []host.File) (string, error) {
	old, err := e.Host.ReadFile(ctx, goal.HostsPath)
	if err != nil {
		return "", err
	}
	names := host.File{Path: goal.HostsPath, Content: []byte(topology.MergeHosts(string(old), h.System.HostsBlock)), Mode: 0o644}
	if err = remote.Write(ctx, e, slices.Concat(h.System.Files, []host.File{names}, more)); err == nil && h.System.CloudInit {
		_, err = remote.Sh(ctx, e, "reload systemd", e.Goal.Layout.Script(namesScript))
	}
	return string(old), err
}

// names writes only the host names and the marker files, on an adopted host.
func (s System) names(ctx context.Context, e remote.Env, h *goal.Host) error {
	_, err := s.enter(ctx, e, h, marks(e))
	return err
}

// settings applies all system settings.
func (s System) settings(ctx context.Context, e remote.Env, h *goal.Host) error {
	carried, err := sibling.FilesToJoin(ctx, e, h)
	if err == nil {
		err = sibling.CopyHostsEntries(ctx, e)
	}
	if err == nil && s.joins {
		err = sibling.CopyPullSettings(ctx, e, h)
	}
	if err != nil {
		return err
	}
	old, err := s.enter(ctx, e, h, carried)
	if err != nil {
		return err
	}
	if err := s.restartProxy(ctx, e, old, h.System.HostsBlock); err != nil {
		return err
	}
	sibling.ReportCopied(e, carried)
	// modprobe may fail for a module that is built in, or was loaded by a container's host. What matters is that its sysctls exist.
	_, err = remote.Sh(ctx, e, "apply the kernel settings", e.Goal.Layout.Script(settingsScript),
		slices.Concat(h.System.Modules, slices.Sorted(maps.Keys(h.System.Sysctls)))...)
	return err
}

// renamed applies the effects of the endpoint's name resolving to its desired target. An adopted kubelet keeps its open
// connection until PointKubelet restarts it.
func (s System) renamed(c model.Cluster, h *model.Host) {
	if precond.Follows(h, s.Want) && !precond.UsesExternalLB(h.Via, s.Want.Via) && !precond.RepointsKubelet(c, h, s.Want) {
		h.Via = s.Want.Via
	}
	if s.Want.NameResolvesTo.Known() {
		h.NameResolvesTo = s.Want.NameResolvesTo
	}
	if s.Want.EndpointUp.Is(true) {
		precond.ForgetProxy(h, s.Want)
	}
}

// restartProxy restarts a kube-proxy pod if the endpoint's name now resolves differently. The pod has its own hosts file, which the
// kubelet copies whenever it starts the container. Its rules stay in place during the restart.
func (s System) restartProxy(ctx context.Context, e remote.Env, old, block string) error {
	have := e.Have.Hosts[s.ID]
	noPod, name := have.ProxyServer.Is(""), e.Goal.File.EndpointHost()
	if noPod || !have.Runs(model.Kubelet) || topology.Resolve(old, name) == topology.Resolve(block, name) {
		return nil
	}
	_, err := remote.Sh(ctx, e, "restart kube-proxy so that it rereads the hosts file",
		e.Goal.LayoutOn(s.ID).Script(service.Runtime+restartProxyText))
	return err
}

//go:embed restartproxy.sh
var restartProxyText string

//go:embed settings.sh
var settingsScript string

// namesScript makes systemd load the unit that restores the cluster's host names, or removes that unit once there are none.
const namesScript = `grep -q '^# BEGIN quorate' /etc/hosts || rm -f $AT_NAMES_HOOK $AT_NAMES_UNIT $AT_NAMES
systemctl daemon-reload`
