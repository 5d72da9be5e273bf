package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/endpoint"
	"quorate.dev/quorate/internal/reconcile/step/nodes"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/util/lists"
)

// AfterRestore orders the ordinary steps that follow a restore onto new hosts. Nothing that concerns Nodes or addons happens before
// the lost hosts are pruned, and the controllers wait for the workers, whose pods they would otherwise evict.
func AfterRestore(rule plan.Rule) plan.Rule {
	return func(have, want model.Cluster) (out []plan.Step) {
		at, restoring := have.Restoring()
		if !restoring {
			return rule(have, want)
		}
		pruned := have.Hosts[at].Etcd.Recovery.Pruned
		out, held := reconnect(have, want)
		if !pruned {
			out, held = append(out, PruneLost{precond.HostOf(want, at)}), precond.ErrNotPruned
		}
		steps := rule(have, want)
		for _, step := range steps {
			switch s := step.(type) {
			case run.Step:
				starts := !have.At(s.ID).Runs(s.Set[0])
				if run.IsController(s.Set[0]) && starts || run.IsNodeAgent(s.Set[0]) && !pruned && !precond.HasPods(s.Want) {
					step = plan.Hold(s, held)
				}
			case DropRecovery:
				step = s.hold(have, cmp.Or(held, unfinished(have, at, steps)))
			case endpoint.RestartProxy: // only the controllers can replace the pod
				if held != nil {
					continue
				}
			}
			if pruned || !step.About().ChangesObjects {
				out = append(out, step)
			}
		}
		return out
	}
}

// unfinished returns an error while a new host has steps left, or a surviving node can be brought back. Without its record, the same
// command would not continue the restore, but start another.
func unfinished(have model.Cluster, survivor model.HostID, steps []plan.Step) error {
	for _, s := range steps {
		id := s.About().Host
		counts := have.Hosts[survivor].Etcd.Recovery.Chosen.NewHosts.Has(id) && s.About().Kind != dropRecoveryKind
		switch s.(type) {
		case run.Step, nodes.ConfigureNode:
			counts = counts || s.Need(have) == nil
		}
		if counts && have.Hosts[id].Up() && !plan.Done(s, have) {
			return fmt.Errorf("%s is not set up completely yet", id)
		}
	}
	return nil
}

// reconnect returns an error while a worker cannot reach the restored API. It proposes to wait for an external load balancer;
// quorate's own are updated by the ordinary rules.
func reconnect(have, want model.Cluster) (out []plan.Step, err error) {
	serving := have.Serving()
	for _, id := range want.Order() {
		h, at := have.Hosts[id], precond.HostOf(want, id)
		if !h.Up() || h.LeftOut != "" || h.Roles.Has(model.ControlPlane) || !h.Runs(model.Kubelet) {
			continue
		}
		external := at.Want.EndpointUp.Is(true)
		if external && !h.EndpointUp.Is(true) {
			out = append(out, endpoint.ReachEndpoint{Host: at})
		} else if external || !have.Strands(id, serving) {
			continue
		}
		if err == nil {
			err = fmt.Errorf("%s cannot reach the restored API yet, so the controllers would evict its pods", id)
		}
	}
	return out, err
}

// PruneLost removes the hosts that were lost with the old control plane from the restored data: their Nodes, and their entries
// in the stored cluster file and among the departed hosts. They cannot be drained or cleaned up, so nothing waits for them.
type PruneLost struct{ precond.Host }

func (s PruneLost) About() plan.About {
	return plan.About{Kind: "prune-lost", Host: s.ID, Title: "remove the lost hosts from the cluster",
		Why: "deletes the Nodes of those that are no longer in the file, or were replaced by a new control plane node; " +
			"if a workload's ConfigMap lists only lost etcd members, replaces them and restarts the workload"}
}

func (s PruneLost) Need(c model.Cluster) error {
	if len(c.Serving()) == 0 {
		return precond.NoAPI(c, " yet")
	}
	return s.Reach(c)
}

func (s PruneLost) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Etcd.Recovery.Pruned = true })
}

// Interim implements plan.Step. Until it is recorded as done, observations hide what it removes.
func (s PruneLost) Interim(*model.Cluster) {}

// Do implements Action. The stored file is replaced only after the Nodes are gone, because it identifies them.
func (s PruneLost) Do(ctx context.Context, e remote.Env) error {
	c, err := e.API(ctx)
	if err != nil {
		return err
	}
	departed, err := e.Departed(ctx, c)
	if err != nil {
		return err
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	responds := func(id model.HostID) bool { return e.Have.Hosts[id].Up() }
	for _, n := range lists.Where(nodes, e.Goal.Lost(e.Recovery.NewHosts, departed, responds)) {
		if e.Goal.Hosts[model.HostID(n.Name)] == nil { // otherwise the new kubelet takes them over
			if err := c.DeletePodsOn(ctx, n.Name); err != nil {
				return err
			}
		}
		if err := remote.SetAPIEndpoint(ctx, e, c, n.Name, ""); err != nil {
			return err
		}
		if err := c.DeleteNode(ctx, n.Name); err != nil {
			return err
		}
	}
	gone := func(d kubeapi.Departed) bool { return !responds(model.HostID(d.Name)) }
	if names := lists.Map(lists.Where(departed, gone), func(d kubeapi.Departed) string { return d.Name }); len(names) > 0 {
		e.Say("no longer tracking %s, which may still have this cluster's keys and data: keep them off, or wipe them", strings.Join(names, ", "))
	}
	if err := c.PutDeparted(ctx, slices.DeleteFunc(departed, gone)); err != nil {
		return err
	}
	if err := repointEtcdClients(ctx, e, c); err != nil {
		return err
	}
	if err := c.PutCluster(ctx, e.Goal.Applied(), e.Source); err != nil {
		return err
	}
	e.Recovery.Pruned = true
	return recordRecovery(ctx, e)
}
