//go:build lab

package e2e

import (
	"regexp"
	"testing"

	"quorate.dev/quorate/internal/util/finding"
)

var objectsAccidents = []accident{
	{name: "CoreDNS is deleted", check: "addon", says: "Deployment kube-system/coredns",
		cause: by("cp1", `k -n kube-system delete deployment coredns`)},
	{name: "the Corefile is deleted", check: "pod-config", says: "ConfigMap kube-system/coredns",
		cause: by("cp1", `k -n kube-system delete configmap coredns`)},
	{name: "kube-proxy is deleted", only: "adopted", check: "addon", says: "DaemonSet kube-system/kube-proxy",
		cause: by("cp1", `k -n kube-system delete daemonset kube-proxy`)},
	{name: "admin.conf loses its role, then its binding", only: "adopted", check: "rbac", says: "ClusterRole cluster-admin",
		cause: by("cp1", `k delete clusterrole cluster-admin`),
		afterwards: func(t *testing.T, c *cluster) {
			by("cp1", `k delete clusterrolebinding kubeadm:cluster-admins`)(t, c)
			report := run(t, c.dir, "doctor", "-f", c.File).want(t, 0).out
			c.follow(t, finding.Finding{Fix: regexp.MustCompile(`note: admin.conf has lost.*`).FindString(report)})
			c.on(t, "cp1", `kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes`)
		}},
	{name: "damaged checkpoint", check: "checkpoint", says: "memory_manager_state",
		cause:      by("w1", `printf '{' >/var/lib/kubelet/memory_manager_state; systemctl restart --no-block kubelet`),
		meanwhile:  func(t *testing.T, c *cluster) { c.plan(t).says(t, "deferred", "memory_manager_state is damaged") },
		afterwards: by("w1", `rm /var/lib/kubelet/memory_manager_state.damaged`)},
	{name: "a firewall drops forwarded packets", check: "forward", says: "inet office routed",
		cause: func(t *testing.T, c *cluster) {
			pausedOnWorker("sender")(t, c)
			c.on(t, "w1", `nft 'add table inet office; add chain inet office routed { type filter hook forward priority 0; policy drop; }'`)
		},
		afterwards: by("w1", `nft delete table inet office; k delete pod sender`)},
	{name: "IPAM state is lost", check: "pod-address", says: "default/first",
		cause: func(t *testing.T, c *cluster) {
			pausedOnWorker("first")(t, c)
			by("w1", `a=$(k get pod first -o jsonpath={.status.podIP}); cd "$(dirname /var/lib/cni/networks/*/"$a")"
rm "$a"; printf %s "${a%.*}.$((${a##*.} - 1))" >last_reserved_ip.0; sleep 1`)(t, c)
			pausedOnWorker("second")(t, c)
		},
		afterwards: by("w1", `k delete pod second`)},
}

// pausedOnWorker starts a pod with the sandbox image on w1.
func pausedOnWorker(name string) func(*testing.T, *cluster) {
	return by("cp1", `image=$(k get node w1 -o jsonpath='{.status.images[*].names[*]}' | tr ' ' '\n' | grep -m 1 'pause:')
k run `+name+` --image="$image" --overrides='{"spec":{"nodeName":"w1"}}'; k wait --for=condition=Ready pod `+name)
}
