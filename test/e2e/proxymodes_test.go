//go:build lab

package e2e

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/test/podclient"
)

const podFailoverTarget = 3 * time.Second

// testAdoptedIPTables grows, breaks and shrinks a kubeadm cluster in iptables mode, and switches it to nftables. w1 and cp3
// use the legacy backend.
func testAdoptedIPTables(t *testing.T, c *cluster) {
	for _, h := range []string{"w1", "cp3"} {
		c.on(t, h, `update-alternatives --set iptables /usr/sbin/iptables-legacy
update-alternatives --set ip6tables /usr/sbin/ip6tables-legacy`)
	}
	t.Setenv("PROXY_MODE", "iptables")
	c.only(t, "cp1", "w1")
	c.adopted(t, "", "cp1", "w1")
	c.growsBehindBuiltin(t)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.spares = nil
	c.probed(t)
	c.networked(t, "cp1", "cp2", "cp3", "w1")
	for _, h := range c.of("") {
		c.awaitScript(t, h+" has the rules in its own backend", h, `iptables-save -t nat | grep -q KUBE-SVC-`)
	}
	c.shared = c.inventory.Spec.ControlPlaneEndpoint // the adopted certificate lacks the loopback address
	c.endpoints(t, "w1", c.controlPlanes()...)
	pod := c.clientPod(t, "w1")
	took := failsOver(t, pod, "cp3", func() error { return c.Cut(t.Context(), "cp3") })
	c.measured(t, "a pod's failover", took, podFailoverTarget)
	c.heal(t, "cp3")
	c.byHand(t, "-n", "kube-system", "delete", "pod", podclient.Manifest("", "").Name)
	c.settles(t)
	// kubeadm started both CoreDNS pods on cp1, so cutting it off would be an outage.
	c.byHand(t, "-n", "kube-system", "scale", "deployment/coredns", "--replicas=3")
	c.byHand(t, "-n", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=120s")
	testDrill(t, c)

	c.byHand(t, "delete", "deployment", "web") // no other node would run it
	c.leaves(t, "w1")
	c.converge(t)
	c.hasNone(t, "w1", `{ iptables-legacy-save; iptables-nft-save 2>&1; } | sed -n /KUBE-/p`)

	badProxySetting(t, c)
	c.edit(t, nftablesMode)
	c.plan(t).want(t, 2).says(t, "changed: mode").says(t, "NodePorts")
	c.begin(t).killedAfter(t, "configure-proxy")
	c.converge(t)
	for _, h := range c.controlPlanes() {
		c.usesOnlyNFTables(t, h)
	}
}

func nftablesMode(f *spec.Cluster) { f.Spec.Network.ProxyMode = "nftables" }

// badProxySetting applies a setting with which kube-proxy exits, because etcd has its port.
func badProxySetting(t *testing.T, c *cluster) {
	untouched := func() string {
		return c.byHand(t, "-n", "kube-system", "get", "configmap", "kube-proxy", "-o", "jsonpath={.data}") +
			c.on(t, "cp2", `pidof kube-proxy`) + " " + c.on(t, "cp3", `pidof kube-proxy`)
	}
	before := untouched()
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.KubeProxyConfiguration = map[string]any{"metricsBindAddress": "127.0.0.1:2381", "bindAddressHardFail": true}
	})
	c.apply(t).want(t, 1).says(t, "this node and the ConfigMap have the previous settings again")
	if after := untouched(); after != before {
		t.Errorf("the ConfigMap or another node has changed from\n%s\nto\n%s", before, after)
	}
	c.edit(t, func(f *spec.Cluster) { f.Spec.KubeProxyConfiguration = nil })
}

// testProxyTrial gives the kube-proxy of a created cluster a setting with which it exits, and then a valid one.
func testProxyTrial(t *testing.T, c *cluster) {
	processes := func() []string {
		return lists.Map(c.of(""), func(h string) string { return h + ": " + c.on(t, h, `pidof kube-proxy`) })
	}
	metricsAt := func(address string) {
		c.edit(t, func(f *spec.Cluster) {
			f.Spec.KubeProxyConfiguration["metricsBindAddress"] = address
			f.Spec.KubeProxyConfiguration["bindAddressHardFail"] = true
		})
	}

	before, original := processes(), file(t, c.File)
	metricsAt("127.0.0.1:10248") // the kubelet has this port
	killed := c.begin(t)
	c.awaitScript(t, "the trial has begun", "cp1", `! pidof kube-proxy`)
	killed.kill()
	killed.end()

	for range 2 {
		c.apply(t).want(t, 1).says(t, "address already in use", "this node and the ConfigMap have the previous settings again")
		if restarted := lists.Without(processes(), before); len(restarted) != 1 {
			t.Errorf("kube-proxy has restarted on %v, want one node", restarted)
		}
	}

	testenv.WriteFile(t, c.File, original, 0o644)
	c.converge(t)
	c.awaitKubectl(t, "kube-proxy has restarted", "cp1", "-n", "kube-system", "rollout", "status", "daemonset/kube-proxy")

	metricsAt("127.0.0.1:10349")
	c.converge(t)
	for _, h := range c.of("") {
		c.awaitScript(t, "kube-proxy on "+h+" has the setting", h, `curl -fsS -m 5 http://127.0.0.1:10349/proxyMode`)
	}
	c.nothingToDo(t)
	if stored := c.kubectl(t, "cp1", "-n", "kube-system", "get", "configmap/kube-proxy", "-o", "yaml"); strings.Contains(stored, "pending") {
		t.Errorf("the trial is still recorded:\n%s", stored)
	}
}

// usesOnlyNFTables checks that Services work on a host, and that it has no rules for them from another mode.
func (c *cluster) usesOnlyNFTables(t *testing.T, host string) {
	t.Helper()
	c.on(t, host, `nft list table ip kube-proxy >/dev/null && curl -fsSk -m 20 https://10.96.0.1/version`)
	c.hasNone(t, host, `{ ip -o link; iptables-save; cat /proc/net/ip_vs; } 2>&1 | sed -nE '/kube-ipvs0|KUBE-(SERVICES|SVC|SEP)|^(TCP|UDP) /p'`)
}

// testAdoptedIPVS adds a worker to a kubeadm cluster in IPVS mode, switches to nftables and back, and removes the worker. That is cp1,
// because the lab's first host is the virtual machine.
func testAdoptedIPVS(t *testing.T, c *cluster) {
	const worker = "cp1"
	kubectl := func(args ...string) string {
		return c.on(t, "cp2", `kubectl --kubeconfig=/etc/kubernetes/admin.conf "$@"`, args...)
	}
	c.only(t, "cp2")
	c.foreign(t, "kubeadm.sh", "cp2")
	ipvsOnFirstHost(kubectl)
	c.useFile(t, "cluster.yaml", run(t, c.dir, "adopt", "--host", "root@"+c.address(t, "cp2"), "--ssh-key", c.KeyFile,
		"--ssh-known-hosts", c.Known, "--name", "prod").want(t, 0).says(t, "proxyMode: ipvs").out)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint, f.Spec.LoadBalancer = c.inventory.Spec.ControlPlaneEndpoint, spec.LoadBalancer{Kind: spec.BuiltinBalancer}
	})
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.joins(t, worker, spec.RoleWorker)
	c.apply(t, "--ignore-host-checks", "ip_vs").want(t, 0)
	c.networked(t, "cp2", "cp3", worker)
	kubectl("patch", "deployment", "web", "-p", `{"spec": {"replicas": 1, "template": {"spec": {"nodeName": "cp1"}}}}`)
	kubectl("rollout", "status", "deployment/web", "--timeout=300s")
	c.awaitOutput(t, "IPVS has both API servers", "2", worker, `grep -c ':192B ' /proc/net/ip_vs || true`)
	c.settles(t)

	c.on(t, worker, string(testenv.ReadFile(t, "testdata/watches.sh")), kubectl("-n", "kube-system", "create", "token", "kube-proxy"))
	// The machine's clock is read first, so the measured times are slightly too long.
	began := testenv.Must(strconv.Atoi(c.on(t, worker, `date +%s%3N`)))
	c.on(t, "cp3", `kill -STOP $(pidof kube-apiserver)`)
	time.Sleep(5 * time.Second) // a login would slow the machine down
	for _, network := range []string{"/proc/1/ns/net", "/run/netns"} {
		const reset = `grep -m 1 "^$1.*reset by peer" /run/watches || { cat /run/watches; false; }`
		c.awaitScript(t, "a watch from "+network+" is reset", worker, reset, network)
		ended := testenv.Must(strconv.Atoi(strings.Fields(c.on(t, worker, reset, network))[1]))
		c.measured(t, "the failover from "+network, time.Duration(ended-began)*time.Millisecond, podFailoverTarget)
	}
	c.on(t, worker, `ls /proc/1/ns/net /run/netns/cni-* |
xargs -I @ nsenter --net=@ curl --fail-early -fsSk -m 10 --http1.1 -H 'Connection: close' 'https://10.96.0.1/version?[1-4]'`)
	c.on(t, "cp3", `kill -CONT $(pidof kube-apiserver)`)
	kubectl("delete", "deployment", "web")
	c.settles(t)

	c.edit(t, nftablesMode)
	c.apply(t).want(t, 0).says(t, "leaves IPVS mode")
	c.usesOnlyNFTables(t, worker)

	// The containers cannot follow, so the switch back is a manual one.
	ipvsInConfigMap(kubectl)
	kubectl("-n", "kube-system", "delete", "pod", "-l", "k8s-app=kube-proxy", "--field-selector", "spec.nodeName="+worker)
	c.awaitOutput(t, "IPVS is in use again", "2", worker, `grep -c ':192B ' /proc/net/ip_vs || true`)
	c.edit(t, func(f *spec.Cluster) { f.Spec.Network.ProxyMode = "ipvs" })
	c.leaves(t, worker)
	c.apply(t).want(t, 0).says(t, "IPVS rules")
	c.hasNone(t, worker, `{ ip -o link; iptables-save; } | sed -n '/kube-ipvs0/p; /KUBE-/p'`)
}

// ipvsOnFirstHost puts the cluster in IPVS mode. The containers cp2 and cp3 keep their mode, because their kernel may lack IPVS.
func ipvsOnFirstHost(kubectl func(...string) string) {
	ipvsInConfigMap(kubectl)
	kubectl("-n", "kube-system", "patch", "daemonset", "kube-proxy", "--type=json", "-p", `[
{"op": "replace", "path": "/spec/template/spec/containers/0/command/1", "value": "--config=/var/lib/kube-proxy/$(NODE_NAME)"},
{"op": "add", "path": "/spec/template/spec/volumes/0/configMap/items", "value": [{"key": "kubeconfig.conf", "path": "kubeconfig.conf"},
  {"key": "config.conf", "path": "cp1"}, {"key": "containers", "path": "cp2"}, {"key": "containers", "path": "cp3"}]}]`)
	kubectl("-n", "kube-system", "rollout", "status", "daemonset/kube-proxy", "--timeout=180s")
}

// ipvsInConfigMap changes the mode from nftables to IPVS, and keeps the previous configuration for the containers.
func ipvsInConfigMap(kubectl func(...string) string) {
	before := kubectl("-n", "kube-system", "get", "configmap", "kube-proxy", "-o", `jsonpath={.data.config\.conf}`)
	data := map[string]string{"config.conf": strings.Replace(before, "mode: nftables", "mode: ipvs", 1), "containers": before}
	kubectl("-n", "kube-system", "patch", "configmap", "kube-proxy", "-p", string(testenv.Must(json.Marshal(map[string]any{"data": data}))))
}
