//go:build lab

package e2e

import (
	"testing"
)

// planAccidents are faults that both doctor and the plan must know.
var planAccidents = []accident{
	{name: "webhook down before a drain", check: "webhook", says: "mesh/injector",
		cause: by("cp1", `k create deployment cart --image=none --replicas=0
k patch deployment cart -p '{"spec":{"replicas":1,"template":{"spec":{"nodeName":"w1","hostNetwork":true,
"tolerations":[{"operator":"Exists"}],"containers":[{"name":"none","imagePullPolicy":"Never"}]}}}}'
k wait deployment cart --for=jsonpath={.status.replicas}=1
echo '{"apiVersion":"admissionregistration.k8s.io/v1","kind":"MutatingWebhookConfiguration","metadata":{"name":"mesh"},"webhooks":[
{"name":"inject.mesh.example","sideEffects":"None","admissionReviewVersions":["v1"],"objectSelector":{"matchLabels":{"app":"cart"}},
"clientConfig":{"service":{"namespace":"mesh","name":"injector"}},
"rules":[{"apiGroups":[""],"apiVersions":["v1"],"operations":["CREATE"],"resources":["pods"]}]}]}' | k create -f -`),
		only: "created",
		meanwhile: func(t *testing.T, c *cluster) {
			defer c.only(t, "cp1", "w1")
			c.only(t, "cp1")
			c.plan(t).says(t, "risk: outage", "on w1 would not be replaced: the mutating webhook inject.mesh.example fails closed")
			c.kubectl(t, "cp1", "delete", "deployment", "cart")
		}},
	{name: "snapshot disk full", check: "disk", says: "/var/lib/quorate/snapshots has 0 MiB",
		cause:     by("w1", `mkdir -p /var/lib/quorate/snapshots; mount -t tmpfs -o size=64k full /var/lib/quorate/snapshots`),
		meanwhile: by("w1", `umount /var/lib/quorate/snapshots`)},
	{name: "runtime hangs", check: "runtime", says: "did not respond",
		cause: by("w1", `systemctl stop kubelet; systemctl kill --kill-who=main -s STOP containerd`),
		meanwhile: func(t *testing.T, c *cluster) {
			c.plan(t).says(t, "deferred", "containerd accepted a connection but did not respond")
			c.on(t, "w1", `systemctl start --no-block kubelet`)
		}},
	{name: "cgroupfs in containerd", only: "adopted", check: "cgroup-driver", says: "SystemdCgroup",
		cause: by("w1", `sed -i '/SystemdCgroup/s/true/false/' /etc/containerd/config.toml; systemctl restart containerd`)},
}

// testSwapIsBack needs an adopted cluster. Lab hosts share the machine's swap, so it only imitates swap, and does not run swapoff.
func testSwapIsBack(t *testing.T, c *cluster) {
	c.on(t, "w1", `set -e; systemctl stop kubelet; cp -p /var/lib/kubelet/config.yaml /root/kubelet.yaml
sed -i /failSwapOn/d /var/lib/kubelet/config.yaml
printf 'Filename Type Size Used Priority\n/swap.img file 1024 0 -2\n' >/run/swaps; mount --bind /run/swaps /proc/swaps`)
	found := c.diagnosed(t, "swap", "swap is on")
	c.record(t, "adopted swap")
	c.roll(t, "w1", "--reboot", "always").want(t, 3).says(t, found.Problem)
	c.plan(t).says(t, "deferred", found.Problem, found.Fix)
	c.on(t, "w1", `umount /proc/swaps; touch /swap.img; echo '/swap.img none swap sw 0 0' >>/etc/fstab`)
	c.roll(t, "w1", "--reboot", "always").want(t, 3).says(t, "/etc/fstab turns on swap at boot")
	c.on(t, "w1", `sed -i /swap.img/d /etc/fstab; rm /swap.img; mv /root/kubelet.yaml /var/lib/kubelet/config.yaml`)
	c.converge(t)
	c.diagnosed(t, "", "")
}
