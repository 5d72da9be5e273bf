package service

import (
	_ "embed"
	"fmt"
)

// podRetry is embedded in single quotes, so it must not contain any.
//
//go:embed podretry.sh
var podRetry string

// RetryWhenTerminated returns a script to run just before the manifests of the static pods $1, $2, … change. In the background, it has
// the kubelet start each new pod as soon as the old one has terminated. It does nothing for a pod that stays.
func (k StaticPods) RetryWhenTerminated() string {
	return k.workloads() + fmt.Sprintf(`for name; do
	pod=$(grep -os 'pod[0-9a-f]\{32\}' "/proc/$(own_pids "$name" | head -n 1)/cgroup" | tail -n 1)
	[ -n "$pod" ] || continue
	cgroup=$(find /sys/fs/cgroup -maxdepth 6 -type d \( -name "*$pod" -o -name "*$pod.slice" \) 2>/dev/null | head -n 1)
	[ -z "$cgroup" ] || systemd-run -q --no-block --collect sh -c '%s' sh "$cgroup" "$name"
done`, k.workloads()+podRetry)
}
