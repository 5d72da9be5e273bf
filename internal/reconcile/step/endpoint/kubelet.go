package endpoint

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
)

// PointKubelet points an adopted kubelet to the endpoint: it changes the server in its kubeconfig, and restarts it. Its pods keep
// running.
type PointKubelet struct{ precond.Host }

func (s PointKubelet) About() plan.About {
	return plan.About{Kind: "point-kubelet", Host: s.ID, Title: "point the kubelet to the endpoint",
		Why: "the server in its kubeconfig changes, and it restarts", Seconds: run.Downtime(model.Kubelet)}
}

func (s PointKubelet) Need(c model.Cluster) error {
	if err := s.Prepared(c); err != nil {
		return err
	}
	h := c.Hosts[s.ID]
	if !h.Runs(model.Kubelet) {
		return errors.New("its kubelet is not running")
	}
	for _, v := range model.LocalLBs {
		if is, want := h.Components[v], s.Want.Components[v]; want.Disk.Or("") != "" && !model.Same(is.Running, want.Running) {
			return errors.New("its load balancer has not loaded the endpoint's address yet")
		}
	}
	if route := s.Want.Via.Or(model.Route{}); route.Kind == model.FixedServer && !route.Backends.Any(c.Serving()) {
		return precond.NoAPI(c, " yet")
	}
	return s.EndpointWorks(c)
}

func (s PointKubelet) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Via, h.Components[model.Kubelet].Running = s.Want.Via, s.Want.Components[model.Kubelet].Running
		if precond.Changes(h, s.Want, model.Kubelet) {
			h.Components[model.Kubelet].Running = model.Is(service.OtherBinary)
		}
		if s.Want.KubeletServer.Known() {
			h.KubeletServer = s.Want.KubeletServer
		}
	})
}

func (s PointKubelet) Interim(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		h.Via, h.Components[model.Kubelet].Running = model.Is(model.Route{}), model.Is("")
	})
}

func (s PointKubelet) Do(ctx context.Context, e remote.Env) error {
	if err := tryEndpoint(ctx, e); err != nil {
		return err
	}
	at := e.Goal.Layout.Kubelet.Kubeconfig
	old, err := e.Host.ReadFile(ctx, at)
	if err != nil {
		return err
	}
	text, err := kubeconfig.SetServer(old, "https://"+e.Goal.Base.Endpoint())
	if err != nil {
		return fmt.Errorf("%s: %w", at, err)
	}
	if err := remote.Write(ctx, e, []host.File{{Path: at, Content: text, Mode: 0o600, Secret: true}}); err != nil {
		return err
	}
	_, err = remote.Sh(ctx, e, "restart the kubelet", `systemctl restart "$1"`, e.Goal.Layout.Service(model.Kubelet))
	return err
}

// tryEndpointScript prints curl's error if the endpoint does not route to a server with the cluster's certificate.
const tryEndpointScript = `[ -f $AT_CA_CERT ] && command -v curl >/dev/null || exit 0
out=$(curl -qgsS --noproxy '*' -m 5 -o /dev/null --cacert $AT_CA_CERT "https://$1/" 2>&1) || echo "$out" | grep -m 1 '^curl: (' || true`

// tryEndpoint sends a request from the step's host, before a client there depends on the endpoint. A healthy load balancer does not prove
// that it gets the connections: a pod's hostPort is only a NAT rule.
func tryEndpoint(ctx context.Context, e remote.Env) error {
	failure, err := remote.Sh(ctx, e, "try the endpoint", e.Goal.Layout.Script(tryEndpointScript), e.Goal.Base.Endpoint())
	if err == nil && failure != "" {
		err = remote.NotYet("the endpoint does not route to an API server from this host (%s); check for a pod with that hostPort, "+
			"and for firewall rules", failure)
	}
	return err
}

func KubeletRule(have *model.Host, at precond.Host, c model.Cluster) []plan.Step {
	if precond.RepointsKubelet(c, have, at.Want) {
		return []plan.Step{PointKubelet{at}}
	}
	return nil
}
