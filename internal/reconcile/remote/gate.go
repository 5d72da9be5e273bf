package remote

import (
	"context"
	_ "embed"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// LingerScript kills an API server 5 s after it has closed its port. With kubeadm's settings, it would wait for watches, which never end,
// until the kubelet kills it after half a minute.
var LingerScript = service.Workloads + lingerText

//go:embed linger.sh
var lingerText string

// GatePod sends new connections to the other API servers, if there are any, until the host's own has restarted.
func GatePod(ctx context.Context, e Env) error {
	if len(lists.Without(e.Have.Serving(), []model.HostID{e.ID()})) == 0 {
		return nil
	}
	return RunGated(ctx, e, component.GatePod(e.Goal.Layout))
}

// AwaitGate waits until a restarted API server gets connections again.
func AwaitGate(ctx context.Context, e Env) error {
	_, err := host.Output(ctx, e.Host, host.Script{What: "wait until the restarted API server is ready", Text: component.AwaitGate})
	return err
}

// RunGated runs a script that keeps new connections away from the host's API server while others respond in its place.
func RunGated(ctx context.Context, e Env, script string) error {
	output, err := host.Output(ctx, e.Host, host.Script{What: "restart the API server", Text: script, Unit: "restart-apiserver"})
	if err == nil && output != "" {
		e.Say("%s: %s", e.ID(), output)
	}
	return err
}
