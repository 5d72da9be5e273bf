//go:build lab

package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/engine"
)

// testPodNetwork checks that apply fails while a node's pods have no DNS, even with an empty plan, that it reports an unreachable
// endpoint, and that it cleans up after a killed run.
func testPodNetwork(t *testing.T, c *cluster) {
	const leftovers = "--selector=quorate.dev/network-check"
	c.create(t, "cp1", `{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
"metadata": {"name": "deny", "namespace": "kube-system"}, "spec": {"podSelector": {}, "policyTypes": ["Egress"]}}`)
	c.kubectl(t, "cp1", "taint", "node", "w1", "dedicated=yes:NoSchedule")
	before := c.load(t).Spec.KubeletConfiguration
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.KubeletConfiguration = map[string]any{"clusterDNS": []string{"10.96.0.3"}}
	})
	const cause = "w1: pods get the name server 10.96.0.3, but the Service kube-system/kube-dns has the address 10.96.0.10"
	c.apply(t, briefChecks).want(t, 1).says(t, "dns on ")
	c.apply(t, "--accept-loss=dns").want(t, 1).says(t, cause)
	c.plan(t).want(t, 0).says(t, "no changes; apply will check the pod network on cp1, cp2, cp3, w1")
	if r := c.apply(t).want(t, 1).says(t, cause); strings.Contains(r.out, "nothing to do") {
		t.Errorf("apply says that there is nothing to do:\n%s", r.out)
	}
	run(t, c.dir, "doctor", "-f", c.File).want(t, 1).says(t, cause)

	c.edit(t, func(f *spec.Cluster) { f.Spec.KubeletConfiguration = before })
	// With one endpoint blocked, apply keeps its test pods while it retries, and is killed then.
	api := c.address(t, "cp2")
	c.on(t, "w1", faultTools+"filter forward ip daddr "+api+" tcp dport 6443 reject")
	blocked := "the API endpoint " + api + ":6443 on cp2"
	r := c.begin(t)
	if !r.until(func(ev engine.Event) bool {
		return strings.Contains(ev.Text, "w1: ") && strings.Contains(ev.Text, blocked)
	}) {
		t.Fatalf("apply exits with %d and does not report %s:\n%s%s", r.end(), blocked, timeline(r.seen), &r.err)
	}
	r.kill()
	r.end()
	if c.kubectl(t, "cp1", "get", "pods", "-A", leftovers, "-o", "name") == "" {
		t.Error("apply had no test pods when it was killed")
	}
	c.on(t, "w1", faultTools+"unfilter")
	t.Log(c.apply(t).want(t, 0).says(t, "verified the pod network on cp1, cp2, cp3, w1").err)
	if left := c.kubectl(t, "cp1", "get", "pods,networkpolicies", "-A", leftovers, "-o", "name"); left != "" {
		t.Errorf("apply has left %s", left)
	}
	c.apply(t).want(t, 0).says(t, "nothing to do")
	c.kubectl(t, "cp1", "-n", "kube-system", "delete", "networkpolicy", "deny")
	c.kubectl(t, "cp1", "taint", "node", "w1", "dedicated-")

	// doctor finds a blocked endpoint too, and a kube-proxy whose rules still work. The lab has no upstream DNS server.
	run(t, c.dir, "doctor", "-f", c.File).want(t, 0).says(t, "names outside the cluster")
	if metrics := c.on(t, "w1", "curl -s localhost:10249/metrics"); !strings.Contains(metrics, "\nprocess_start_time_seconds") ||
		!strings.Contains(metrics, "\nkubeproxy_sync_proxy_rules_last_queued_timestamp_seconds") {
		t.Error("kube-proxy lacks a metric that doctor reads")
	}
	dns := strings.Fields(c.kubectl(t, "cp1", "-n", "kube-system", "get", "pods", "-l", "k8s-app=kube-dns", "-o",
		"jsonpath={.items[0].status.podIP} {.items[0].spec.nodeName} {.items[1].spec.nodeName}"))
	c.on(t, dns[2], faultTools+"filter forward ip daddr "+dns[0]+" udp dport 53 reject")
	c.on(t, "w1", "systemctl kill -s STOP kube-proxy")
	t.Log(run(t, c.dir, "doctor", "-f", c.File).want(t, 1).says(t, "the DNS endpoint "+dns[0]+":53 on "+dns[1]).
		says(t, "the kube-proxy process is stopped").out)
	c.on(t, "w1", "systemctl kill -s CONT kube-proxy")
	c.on(t, dns[2], faultTools+"unfilter")
}

// reportedFaults were chosen from public reports, without regard to what doctor checked. Each script returns when its fault has
// taken effect. save backs up an object for restore.
var reportedFaults = []struct{ name, host, do, undo string }{
	// Azure/acs-engine#3394
	{"forwarding off", "w1", `sysctl -w net.ipv4.ip_forward=0`, `sysctl -w net.ipv4.ip_forward=1`},
	// kubernetes/kubernetes#39823
	{"forwarded packets dropped", "w1", `filter forward drop`, `unfilter`},
	// projectcalico/calico#8953
	{"large packets dropped", "w1", `filter forward meta length gt 1400 drop`, `unfilter`},
	// kubesphere/ks-installer#2242
	{"kubelet port filtered", "w1", `filter input tcp dport 10250 drop`, `unfilter`},
	// volcano-sh/volcano#3734
	{"webhook without pods", "cp1", `echo '{"apiVersion":"admissionregistration.k8s.io/v1","kind":"ValidatingWebhookConfiguration",
"metadata":{"name":"gone"},"webhooks":[{"name":"a.example.com","sideEffects":"None","admissionReviewVersions":["v1"],
"clientConfig":{"service":{"namespace":"gone","name":"hook"}},
"rules":[{"apiGroups":[""],"apiVersions":["v1"],"operations":["CREATE"],"resources":["pods"]}]}]}' | k create -f -`,
		`k delete validatingwebhookconfiguration gone`},
	// kubernetes/kubernetes#75788. For its first 30 seconds, an APIService counts as starting.
	{"aggregated API without pods", "cp1", `echo '{"apiVersion":"apiregistration.k8s.io/v1","kind":"APIService",
"metadata":{"name":"v1.gone.example.com"},"spec":{"group":"gone.example.com","version":"v1","groupPriorityMinimum":100,
"versionPriority":100,"insecureSkipTLSVerify":true,"service":{"namespace":"gone","name":"api"}}}' | k create -f -
k wait apiservice v1.gone.example.com --for=condition=Available=false; sleep 31`, `k delete apiservice v1.gone.example.com`},
	// rancher/rancher#27901
	{"DNS Service recreated", "cp1", `save -n kube-system service kube-dns; sed 's/10.96.0.10/10.96.0.99/' /root/saved | k replace --force -f -
while timeout 1 bash -c ': </dev/tcp/10.96.0.10/53'; do sleep 0.2; done`, `restore`},
	// ivanfioravanti/kubernetes-the-hard-way-on-azure#54
	{"role of CoreDNS deleted", "cp1", `save clusterrole system:coredns; k delete -f /root/saved; recreate_dns`,
		`restore; recreate_dns; k -n kube-system wait pod -l k8s-app=kube-dns --for=condition=Ready`},
	// kubernetes/kubernetes#88250
	{"role binding of a controller deleted", "cp1", `save clusterrolebinding system:controller:replicaset-controller; k delete -f /root/saved
k create deployment late --image=none; until k get replicasets -l app=late -o name | grep -q .; do sleep 0.2; done`,
		`restore; k delete deployment late; until [ -z "$(k get replicasets -l app=late -o name)" ]; do sleep 0.2; done`},
	// flannel-io/flannel#2039
	{"CNI configuration removed", "w1", `mv $cni /root/cni; k wait node w1 --for=condition=Ready=false`,
		`cp -p /root/cni $cni; k wait node w1 --for=condition=Ready`},
	// coreos/bugs#1743
	{"bridge netfilter off", "w1", `sysctl -w net.bridge.bridge-nf-call-iptables=0`, `sysctl -w net.bridge.bridge-nf-call-iptables=1`},
	// A quota that stops only an application changes no exit code.
	{"quota used up", "cp1", `k -n kube-system create quota full --hard=pods=1
k -n kube-system wait quota full --for=jsonpath='{.status.used.pods}'
k -n kube-system create deployment late --image=none; k -n kube-system wait deployment late --for=condition=ReplicaFailure`,
		`k -n kube-system delete deployment/late quota/full`},
	{"all nodes tainted", "cp1", `k taint nodes --all maintenance=true:NoSchedule; k run late --image=none
k wait pod late --for=condition=PodScheduled=false`, `k delete pod late --now; k taint nodes --all maintenance-`},
	// kubernetes/kubernetes#73208. The host's /run is a tmpfs of its own, and is shrunk to what it holds.
	{"runtime directory full", "w1", `df -k --output=size /run | tail -n 1 >/root/size
mount -o remount,size=$(($(df -k --output=used /run | tail -n 1) + 64))k /run`, `mount -o remount,size=$(($(cat /root/size)))k /run`},
	// kubernetes/kubernetes#21109
	{"read-only file system", "w1", `mount --bind /var/lib/kubelet/pods /var/lib/kubelet/pods; mount -o remount,bind,ro /var/lib/kubelet/pods`,
		`umount --lazy /var/lib/kubelet/pods`},
	// kubernetes/kubernetes#56797
	{"masquerading removed", "w1", `nft delete table ip quorate-masq`, `systemctl reload-or-restart quorate-routes`},
	// kubernetes/kubernetes#85418
	{"streaming port blocked", "w1", `filter output oif lo tcp dport "$(ss -Hltnp | awk '/"containerd"/ { sub(/.*:/, "", $4); print $4 }')" drop`,
		`unfilter`},
	// kubernetes/kubernetes#130887
	{"admission policy without its parameters", "cp1", `k create -f - <<END
{"apiVersion":"admissionregistration.k8s.io/v1","kind":"ValidatingAdmissionPolicy","metadata":{"name":"limits"},
"spec":{"paramKind":{"apiVersion":"v1","kind":"ConfigMap"},"validations":[{"expression":"object.spec.replicas <= int(params.data.max)"}],
"matchConstraints":{"resourceRules":[{"apiGroups":["apps"],"apiVersions":["v1"],"operations":["CREATE"],"resources":["deployments"]}]}}}
{"apiVersion":"admissionregistration.k8s.io/v1","kind":"ValidatingAdmissionPolicyBinding","metadata":{"name":"limits"},
"spec":{"policyName":"limits","validationActions":["Deny"],"paramRef":{"name":"gone","namespace":"default","parameterNotFoundAction":"Deny"}}}
END
while k create deployment late --image=none --dry-run=server; do sleep 0.2; done; sleep 2`,
		`k delete validatingadmissionpolicybinding/limits validatingadmissionpolicy/limits`},
	// kubernetes/kubernetes#110720
	{"conversion webhook without pods", "cp1", `schema='"served":true,"schema":{"openAPIV3Schema":{"type":"object"}}'; k create -f - <<END
{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"widgets.example.com"},
"spec":{"group":"example.com","scope":"Cluster","names":{"plural":"widgets","kind":"Widget"},
"versions":[{"name":"v1","storage":true,$schema},{"name":"v2","storage":false,$schema}],"conversion":{"strategy":"Webhook",
"webhook":{"conversionReviewVersions":["v1"],"clientConfig":{"service":{"namespace":"gone","name":"hook"}}}}}}
END
until echo '{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"a"}}' | k create --raw /apis/example.com/v1/widgets -f -
do sleep 0.5; done`, `k patch crd widgets.example.com --type=merge -p '{"spec":{"conversion":{"strategy":"None","webhook":null}}}'
k delete crd widgets.example.com`},
	// coreos/tectonic-forum#183
	{"pod logs deleted", "w1", `mkdir /var/log/gone; mv /var/log/pods/* /var/log/gone`,
		`cp -alf /var/log/gone/. /var/log/pods; rm -r /var/log/gone`},
	// openshift/origin#17316
	{"wildcard search domain", "w1", `record='\1answer "{{ .Name }} 5 IN A 192.0.2.1"'
corefile 's/^\( *\)ready$/&\n\1template IN A wild.test {\n'"$record"'\n\1}/'
change /etc/resolv.conf '$a search wild.test'`, `back /etc/resolv.conf; restore; restart_dns`},
	// coredns/coredns#2514. The upstream server answers the query of the loop plugin, which CoreDNS sends when it starts, and no other.
	{"upstream DNS fails", "cp1", `answer='\1template ANY HINFO {\n\1rcode NXDOMAIN\n\1}\n\1template ANY ANY {\n\1rcode SERVFAIL\n\1}'
corefile 's,/etc/resolv.conf,127.0.0.1:5353,; s/^\( *\)\.:53 {/\1.:5353 {\n'"$answer"'\n\1}\n&/'`, `restore; restart_dns`},
}

const faultTools = ailmentTools + `
filter() { nft add table inet fault; nft add chain inet fault c "{ type filter hook $1 priority -10; }"; shift; nft add rule inet fault c "$@"; }
unfilter() { nft delete table inet fault; }
save() { k get "$@" -o yaml --show-managed-fields | grep -v -e '^  resourceVersion:' -e '^  uid:' >/root/saved; }
restore() { k replace --force -f /root/saved; }
recreate_dns() { k -n kube-system delete pod -l k8s-app=kube-dns --now; until k -n kube-system get pod -l k8s-app=kube-dns -o name | grep -q .; do sleep 0.2; done; }
restart_dns() { recreate_dns; k -n kube-system rollout status deployment/coredns
k -n kube-system wait pod -l k8s-app=kube-dns --for=condition=Ready; }
corefile() { save -n kube-system configmap coredns; sed "$1" /root/saved | k replace --force -f -; restart_dns; }
`

// testReportedFaults checks that a single run of doctor fails for each fault. It need not name the cause.
func testReportedFaults(t *testing.T, c *cluster) {
	image := c.on(t, "w1", `/opt/quorate/bin/ctr -n k8s.io images ls -q | grep /pause: | head -n 1`)
	for _, node := range []string{"cp1", "w1"} {
		c.kubectl(t, node, "run", node, "--image="+image, `--overrides={"spec": {"nodeName": "`+node+`"}}`)
	}
	c.kubectl(t, "cp1", "wait", "pod", "cp1", "w1", "--for=condition=Ready")
	c.diagnosed(t, "", "")
	t.Log(run(t, c.dir, "doctor", "-f", c.File).want(t, 0).out)
	for _, f := range reportedFaults {
		t.Run(f.name, func(t *testing.T) {
			defer c.on(t, f.host, faultTools+f.undo)
			c.on(t, f.host, faultTools+f.do)
			t.Log(run(t, c.dir, "doctor", "-f", c.File).want(t, 1).out)
		})
		c.diagnosed(t, "", "")
	}
	c.nothingToDo(t)
}
