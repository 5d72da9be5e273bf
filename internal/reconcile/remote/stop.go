package remote

import (
	"context"
	_ "embed"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

//go:embed stop.sh
var stopScript string

// StopServices stops those of the components that are installed or may be running on the step's host, whether units or static pods. One
// that was observed as stopped may be crash looping, as a scheduler does without an API server, and would soon be back.
func StopServices(ctx context.Context, e Env, services []model.Component) error {
	var names []string
	for _, v := range services {
		if h := e.Have.Hosts[e.ID()]; precond.MayRun(&h, v) || !h.Components[v].Disk.Is("") {
			names = append(names, e.Goal.Layout.Unit(v))
		}
	}
	_, err := Sh(ctx, e, "stop "+strings.Join(names, ", "), service.Script(e.Goal.Layout, stopScript), names...)
	return WithStderr(err)
}

// StopPodsScript stops static pods in the given order while the kubelet is stopped. The kubelet is started again even if the script fails.
var StopPodsScript = service.Runtime + stopPodsText

//go:embed stoppods.sh
var stopPodsText string

//go:embed restartpod.sh
var RestartPodScript string

//go:embed restartkubelet.sh
var restartKubeletScript string

// RegisterNode restarts the host's kubelet so that it registers its node now. One that started before its API server retries only every 7
// s, and syncs its pods every 30 s; one whose Node was deleted never retries.
func RegisterNode(ctx context.Context, e Env) error {
	_, err := Sh(ctx, e, "restart the kubelet", restartKubeletScript, e.Goal.Layout.Service(model.Kubelet))
	return err
}
