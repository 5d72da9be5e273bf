package endpoint

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

// Retire takes a host's previous load balancer out of service, once the desired one has taken over. It stops accepting connections, and
// exits when the last one closes, or after an hour.
type Retire struct {
	precond.Host
	Old model.Component
}

func (s Retire) About() plan.About {
	return plan.About{Kind: "retire-" + s.Old.String(), Host: s.ID, Title: "retire " + balancerName[s.Old],
		Why: "the load balancer kind has changed; open connections get up to an hour to finish"}
}

func (s Retire) Need(c model.Cluster) error {
	if err := cmp.Or(s.Reach(c), s.ExternalWorks(c)); err != nil {
		return err
	}
	if !precond.WantsLocalLB(s.Want) && !precond.HasSharedLB(c) && !s.Want.EndpointUp.Is(true) {
		return plan.OperatorError{Err: model.Problemf("the cluster has an endpoint and load balancers that are no longer in the " +
			"file, and quorate cannot remove an endpoint yet").
			WithFix("restore controlPlaneEndpoint and loadBalancer in the file")}
	}
	h := c.Hosts[s.ID]
	for _, v := range slices.Concat(model.LocalLBs, sharedParts) {
		if v != s.Old && s.Want.Components[v].Disk.Or("") != "" && !run.Fits(&h, s.Want, v) {
			return fmt.Errorf("%s has not taken over yet", v)
		}
	}
	if !precond.WantsLocalLB(s.Want) {
		if err := s.unusedLocalLB(&h); err != nil {
			return err
		}
	}
	if through := (model.Route{Kind: model.LocalBalancer}); s.Old == model.Balancer && h.EtcdVia.Is(through) && !s.Want.EtcdVia.Is(through) {
		return errors.New("its API server reaches etcd through it")
	}
	return nil
}

// unusedLocalLB requires that nothing uses the node-local load balancer any more, if no other replaces it.
func (s Retire) unusedLocalLB(h *model.Host) error {
	switch {
	case !model.Same(h.System, s.Want.System):
		return errors.New("the endpoint's name still resolves to it")
	case h.Via.Is(model.Route{Kind: model.LocalBalancer}):
		return errors.New("its kubelet still uses it")
	case s.Want.EndpointUp.Is(true) && h.ProxyServer.Or("") != "" && !model.Same(h.ProxyServer, s.Want.ProxyServer):
		return errors.New("its kube-proxy still uses it")
	}
	return s.OutsideReady(h)
}

func (s Retire) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Components[s.Old] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
		if !precond.WantsLocalLB(s.Want) {
			h.Backends = s.Want.Backends
		}
		if s.Old == model.Balancer {
			h.EtcdBackends, h.EtcdStale, h.Router = s.Want.EtcdBackends, false, model.Is(false)
		}
	})
}

func (s Retire) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Components[s.Old] = model.ComponentState{Disk: model.Unknown[string]("being removed"), Running: model.Is("")}
	})
}

var balancerName = map[model.Component]string{model.Nginx: "nginx", model.Balancer: "quorate-lb"}

// drainSignal makes a load balancer close its listeners and finish its open connections.
var drainSignal = map[model.Component]string{model.Nginx: "QUIT", model.Balancer: "TERM"}

//go:embed retire.sh
var retireScript string

// Do implements Action. Without its unit file, systemd does not restart it, and stops it at once on shutdown. quorate-lb's client key for
// etcd is deleted, because its successor runs as the same user. Connections that are waiting to be accepted when a listener closes
// migrate to the other listeners on the address (net.ipv4.tcp_migrate_req: Documentation/networking/ip-sysctl.rst).
func (s Retire) Do(ctx context.Context, e remote.Env) error {
	at := e.Goal.Layout
	second := ""
	if s.Old == model.Balancer {
		second = at.Balancer.Failover
	}
	_, err := remote.ShDetached(ctx, e, "stop the previous load balancer", "retire", retireScript,
		at.Service(s.Old), at.UnitPath(s.Old), drainSignal[s.Old], at.Private(s.Old), second)
	return err
}

// RetireRule proposes Retire for each node-local load balancer that the file no longer specifies.
func RetireRule(have *model.Host, at precond.Host, _ model.Cluster) (out []plan.Step) {
	if !at.Want.Roles.Node() && !at.Want.Roles.Has(model.LoadBalancerHost) {
		return nil
	}
	for _, v := range model.LocalLBs {
		u := have.Components[v]
		if at.Want.Components[v].Disk.Or("") == "" && (u.Disk.Not("") || u.Running.Not("")) {
			out = append(out, Retire{at, v})
		}
	}
	return out
}
