package addons

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
)

// workloads are the add-ons that run as pods. Their step is done when the pods are available, which needs a node.
var workloads = []string{"coredns", "metrics-server"}

// WaitsForPods reports whether a step applies an add-on that runs as pods.
func WaitsForPods(a plan.About) bool {
	return slices.ContainsFunc(workloads, func(name string) bool { return a.Kind == Addon{Name: name}.About().Kind })
}

// Addon applies one group of cluster objects through the API server of a host.
type Addon struct {
	precond.Host
	Name   string
	Digest string
	why    string
	names  model.Published // the desired servers in the cluster's ConfigMaps
	early  error           // why it must wait for its turn

	updatesProxy bool
}

func (s Addon) About() plan.About {
	a := plan.About{Kind: "addon-" + s.Name, Host: s.ID, Title: "apply " + s.Name, Why: s.why, ChangesObjects: true}
	if s.Name == goal.ClusterAddon {
		a.Title = "store the cluster file"
	}
	a.Reconciles = s.why != "" // it has been applied before
	if s.updatesProxy {
		a.DeletesProxyPod = true
		a.Limit = plan.DownloadLimit
	}
	return a
}

func (s Addon) Need(c model.Cluster) error {
	return cmp.Or(s.Through(c), s.kubeadmReady(c), s.ready(c), s.canReplaceProxy(c))
}

// ready checks that it is the addon's turn, and that the nodes are ready for it.
func (s Addon) ready(c model.Cluster) error {
	if s.early != nil {
		return s.early
	}
	if HasOtherServer(s.Name, c.Published, s.names) {
		if err := s.everybodyReaches(c); err != nil {
			return err
		}
	}
	if !slices.Contains(workloads, s.Name) {
		return nil
	}
	settled := false
	for _, id := range c.IDs() {
		h := c.Hosts[id]
		if h.Node.Registered.Is(true) && c.Addons[s.Name].Is(model.Installed{Digest: s.Digest}) && !precond.PodsRun(h) {
			return precond.NotYet(c, id, fmt.Sprintf("its objects are applied; its pods are waiting for the node %s", id))
		}
		settled = settled || h.Node.Configured.Is(true)
	}
	if !settled {
		return errors.New("there is no node yet to run it")
	}
	return nil
}

func (s Addon) Effect(c *model.Cluster) {
	c.Addons = maps.Clone(c.Addons) // never in place: see model.Cluster.Try
	c.Addons[s.Name] = model.Valid(s.Digest)
	publishes(s.Name, &c.Published, s.names)
}

func (s Addon) Interim(*model.Cluster) {}

func (s Addon) Do(ctx context.Context, e remote.Env) error {
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	if s.Name == goal.ProxyAddon {
		return retagProxy(ctx, e, c)
	}
	if s.Name == goal.DNSAddon {
		return upgradeDNS(ctx, e, c)
	}
	if s.Name == goal.KubeletAddon {
		return editKubeletConfig(ctx, e, c)
	}
	if s.Name != goal.ClusterAddon {
		phases, err := addon.Phases(e.Goal.Base, s.Name)
		if err != nil {
			return err
		}
		if phases == nil {
			return addon.Apply(ctx, c, e.Goal.Base, s.Name)
		}
		run := func(phases ...[]string) ([]byte, error) { return addonPhases(ctx, e, phases...) }
		if err := s.tryProxySettings(ctx, e, c, run); err != nil {
			return err
		}
		if err := addon.RunPhases(ctx, c, e.Goal.Base, run, phases); err != nil {
			return err
		}
		if err := s.restartProxies(ctx, e); err != nil {
			return err
		}
		return addon.Note(ctx, c, e.Goal.Base, s.Name)
	}
	// Record the removed hosts before replacing the stored file that still lists them. Query them again, because no API server may have
	// responded during the observation.
	left, err := e.Departed(ctx, c)
	if err != nil {
		return err
	}
	if err := c.PutDeparted(ctx, left); err != nil {
		return err
	}
	if err := c.PutCluster(ctx, e.Goal.Applied(), e.Source); err != nil {
		return err
	}
	return c.NoteAddon(ctx, s.Name, s.Digest)
}

// RemoveAddon removes an add-on that the file disables, through the API server of a host.
type RemoveAddon struct {
	precond.Host
	Name string
}

func (s RemoveAddon) About() plan.About {
	return plan.About{Kind: "remove-addon-" + s.Name, Host: s.ID, Title: "remove " + s.Name, Why: "disabled in the file", ChangesObjects: true}
}

func (s RemoveAddon) Need(c model.Cluster) error { return s.Through(c) }

func (s RemoveAddon) Effect(c *model.Cluster) {
	c.Addons = maps.Clone(c.Addons)
	c.Addons[s.Name] = model.NotInstalled()
}

// Interim implements plan.Step. The add-on's digest is removed last.
func (s RemoveAddon) Interim(*model.Cluster) {}

func (s RemoveAddon) Do(ctx context.Context, e remote.Env) error {
	if s.Name != addon.AddonMetricsServer {
		return fmt.Errorf("addon %s: quorate cannot remove it", s.Name)
	}
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	return addon.RemoveMetricsServer(ctx, c, e.Goal.Base)
}
