package nodes

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

// ConfigureNode sets a registered node's pod CIDR and labels, and uncordons it if quorate had cordoned it. It is done when the node is
// Ready.
type ConfigureNode struct {
	precond.Host
	drained bool
}

func (s ConfigureNode) About() plan.About {
	about := plan.About{Kind: "settle", Host: s.ID, Title: "configure the node", Why: "pod CIDR, labels, Ready", ChangesObjects: true}
	if !s.Want.Node.Ready.Known() { // it depends on a network plugin, which comes later
		about.Why = "pod CIDR, labels"
	}
	return about
}

func (s ConfigureNode) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	h := c.Hosts[s.ID]
	switch {
	case h.Node.Registered.Is(false) && !precond.StandsAlone(&h, s.Want):
		return errors.New("it is not registered yet")
	case len(c.Serving()) == 0:
		return precond.NoAPI(c, "")
	case !h.Node.Registered.Known() && !precond.StandsAlone(&h, s.Want):
		return errors.New("its Node could not be queried")
	case !h.Runs(model.Kubelet):
		return errors.New("its kubelet is not running")
	case s.DrainsFirst(c, &h), h.Node.Drained.Is(true) && precond.ChangesKubelet(&h, s.Want):
		return errors.New("its kubelet must change minor version first")
	case h.Roles.Has(model.ControlPlane) && !(h.Runs(model.APIServer) && h.Ready.Is(true)):
		return errors.New("its local API server, which its kubelet uses, does not respond yet")
	}
	return nil
}

func (s ConfigureNode) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Node.Registered, h.Node.Configured, h.Node.Drained = model.Is(true), model.Is(true), model.Is(false)
		if s.Want.Node.Ready.Known() {
			h.Node.Ready = model.Is(true)
		}
	})
}

// Interim keeps a drained node out of service until the step is done. Otherwise the next drain would start once it is seen uncordoned.
func (s ConfigureNode) Interim(c *model.Cluster) {
	if s.drained {
		c.Edit(s.ID, func(h *model.Host) { h.Node.Configured = model.Is(false) })
	}
}

// noNode is the state of a host that has no Node object.
var noNode = model.NodeState{Registered: model.Is(false), Ready: model.Is(false), Configured: model.Is(false), Drained: model.Is(false)}

// DeleteNode deletes the Node object and the remaining pods of a host that is being removed.
type DeleteNode struct {
	precond.Host
	drained bool
}

func (s DeleteNode) About() plan.About {
	why := whyLeaving
	if !s.drained {
		why += "; it was not drained because its kubelet does not respond: its pods will start elsewhere"
	}
	return plan.About{Kind: "delete-node", Host: s.ID, Title: "delete the node", Why: why, ChangesObjects: true}
}

func (s DeleteNode) Need(c model.Cluster) error {
	if len(c.Serving()) == 0 {
		return precond.NoAPI(c, "")
	}
	h := c.Hosts[s.ID]
	switch {
	case h.Up() && h.Runs(model.Kubelet):
		return errors.New("its kubelet is still running")
	case s.Undrained(h):
		return errors.New("it has not been drained yet")
	}
	if c.Addons[goal.ClusterAddon].Is(model.Installed{}) { // only its Node may have its address
		return errors.New("its removal is not recorded in the cluster yet")
	}
	return nil
}

func (s DeleteNode) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Node = noNode })
}

func (s DeleteNode) Interim(*model.Cluster) {}

func (s ConfigureNode) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	if err := s.configure(ctx, e, h, c); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := remote.RegisterNode(ctx, e); err != nil {
		return err
	}
	return remote.NotYet("the kubelet has not registered its node")
}

func (s ConfigureNode) configure(ctx context.Context, e remote.Env, h *goal.Host, c *kubeapi.Client) error {
	if s.drained {
		if err := readyAgain(ctx, c, h.Node.Name, e.Have.Hosts[s.ID].Components[model.Kubelet].Version); err != nil {
			return err
		}
	}
	if h.Node.PodCIDR != "" {
		if err := c.SetPodCIDR(ctx, h.Node.Name, h.Node.PodCIDR); err != nil {
			return err
		}
	}
	if socket := e.Goal.CRISocket(h); socket != "" {
		if err := c.SetCRISocket(ctx, h.Node.Name, socket); err != nil {
			return err
		}
	}
	if h.Node.ControlPlane {
		if err := remote.SetAPIEndpoint(ctx, e, c, h.Node.Name, h.Node.Address); err != nil { // first, because only the label is observed
			return err
		}
		if err := cordonClone(ctx, e, h, c); err != nil {
			return err
		}
		if err := c.LabelControlPlane(ctx, h.Node.Name, e.Goal.Artifacts.Versions.Kubernetes); err != nil {
			return err
		}
	}
	if err := c.Configure(ctx, h.Node.Name, e.Goal.NodeSettings(s.ID)); err != nil {
		return err
	}
	return c.Uncordon(ctx, h.Node.Name)
}

// cordonClone keeps pods off a new, cloned control plane node that is not a worker. A taint would also keep off a network plugin that was
// never given the toleration.
func cordonClone(ctx context.Context, e remote.Env, h *goal.Host, c *kubeapi.Client) error {
	hasWorkers := slices.ContainsFunc(e.Goal.IDs(), func(id model.HostID) bool { return e.Goal.Host(id).Node.Worker })
	if !e.Have.Origins.Cloned(model.Kubelet) || h.Origin.Found() || h.Node.Worker || !hasWorkers {
		return nil
	}

	node, err := c.Node(ctx, h.Node.Name)
	if err != nil || node.IsControlPlane() || node.RepelsPods() {
		return err
	}
	e.Say("%s: cordoning it, because it does not have the role worker", h.Node.Name)
	return c.SetUnschedulable(ctx, h.Node.Name, true)
}

// readyAgain waits until the kubelet of this version reports that its node is Ready. Only Ready nodes are drained, so that is expected
// with any network plugin. Until then the node stays cordoned, which holds back the next drain, even in a later apply.
func readyAgain(ctx context.Context, c *kubeapi.Client, name, kubelet string) error {
	switch n, err := c.Node(ctx, name); {
	case err != nil:
		return remote.NotYet("%w", err)
	case kubelet != "" && !precond.SameMinor(n.Version, kubelet):
		return remote.NotYet("the new kubelet has not reported yet, so the node stays cordoned")
	case !n.Ready:
		return remote.NotYet("the node is not Ready, so it stays cordoned")
	}
	return nil
}

// Do also deletes the pods that are still bound to the node. Until the garbage collector does, 40 to 60 s later, no StatefulSet replaces
// them, and they hold up DaemonSet rollouts. The Node goes first, so that no replacement is scheduled there.
func (s DeleteNode) Do(ctx context.Context, e remote.Env) error {
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	if err := remote.SetAPIEndpoint(ctx, e, c, string(s.ID), ""); err != nil {
		return err
	}
	if err := c.DeleteNode(ctx, string(s.ID)); err != nil {
		return err
	}
	if h := e.Have.Hosts[s.ID]; !s.drained && h.Up() && !h.Clean.Is(true) {
		return nil // their containers may run until the cleanup, and must not be replaced yet
	}
	if err := c.DeletePodsOn(ctx, string(s.ID)); err != nil {
		e.Say("leaving the remaining pods of %s to the garbage collector: %v", s.ID, err)
	}
	return nil
}

// Evidence returns why the node is not Ready, and the last line of its kubelet's log.
func (s ConfigureNode) Evidence(ctx context.Context, e remote.Env, since time.Time) remote.Evidence {
	ev := run.Step{Host: s.Host, Set: []model.Component{model.Kubelet}}.Evidence(ctx, e, since)
	if c, err := e.API(ctx); err == nil {
		if n, err := c.Node(ctx, string(s.ID)); err == nil && n.Why != "" {
			ev.Lines = append([]string{fmt.Sprintf("node %s: %s", s.ID, n.Why)}, ev.Lines...)
		}
	}
	return ev
}
