package remote

import (
	"context"
	_ "embed"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// StopServices stops those of the components that are installed or may be running on the step's host, whether units or static pods. One
// that was observed as stopped may be crash looping, as a scheduler does without an API server, and would soon be back.
func StopServices(ctx context.Context, e Env, services []model.Component) error {
	var names []string
	for _, v := range services {
		if h := e.Have.Hosts[e.ID()]; precond.MayRun(&h, v) || !h.Components[v].Disk.Is("") {
			names = append(names, e.Goal.Layout.Unit(v))
		}
	}
	_, err := Sh(ctx, e, "stop "+strings.Join(names, ", "), service.Script(e.Goal.Layout, `k=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)
stop_services "$@"
for n; do systemctl reset-failed -q "$n.service" 2>/dev/null || true; done`), names...)
	return WithStderr(err)
}

// StopPodsScript stops static pods in the given order while the kubelet is stopped. The kubelet is started again even if the script fails.
var StopPodsScript = service.Workloads + `trap 'systemctl daemon-reload; systemctl start --no-block $UNIT_KUBELET' EXIT
systemctl stop quorate-hold.timer 2>/dev/null || true
systemctl stop $UNIT_KUBELET
crictl="$AT_BIN/crictl -r unix://$AT_CONTAINERD_SOCKET -i unix://$AT_CONTAINERD_SOCKET -t 40s"
for n; do
	t=30 # as kubeadm sets an API server up it takes no more requests at once, and then waits for watches that never end
	[ "$n" != $UNIT_API_SERVER ] || grep -qsa -e --shutdown- "/proc/$(own_pids "$n" | head -n 1)/cmdline" || t=5
	if [ ! -x $AT_BIN/crictl ]; then # an adopted host
		for p in $(own_pids "$n"); do
			kill "$p" || continue
			timeout $t tail -s 0.1 --pid="$p" -f /dev/null || kill -9 "$p" || true
		done
		continue
	fi
	ids=$(own_containers "$n" $crictl)
	[ -z "$ids" ] || $crictl stop -t $t $ids >/dev/null
done`

//go:embed restartpod.sh
var RestartPodScript string

// RegisterNode restarts the host's kubelet so that it registers its node now. One that started before its API server retries only every 7
// s, and syncs its pods every 30 s; one whose Node was deleted never retries.
func RegisterNode(ctx context.Context, e Env) error {
	_, err := Sh(ctx, e, "restart the kubelet", `began=$(systemctl show -p ActiveEnterTimestampMonotonic --value "$1") # in µs
read -r up rest </proc/uptime
[ $((${up%.*} - ${began%??????})) -lt 10 ] || systemctl restart "$1"
sleep 0.5 # it is asked again and again`, e.Goal.Layout.Service(model.Kubelet))
	return err
}
