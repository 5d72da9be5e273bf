package podnetwork

import (
	"encoding/base64"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	corev1 "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/limits"
)

// healthy returns a cluster with the nodes a, b and c, each with a test pod, and with DNS on a.
func healthy() judge {
	file := &spec.Cluster{}
	file.Spec.Network = spec.Network{CNI: spec.CNIBridge, PodCIDR: "10.244.0.0/16", ServiceCIDR: "10.96.0.0/12"}
	dns := map[string]string{"k8s-app": "kube-dns"}
	j := judge{seen: &observe.Observation{Goal: &goal.Goal{File: file, Hosts: map[model.HostID]*goal.Host{}}}, objects: &objects{
		services: []corev1.Service{
			{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "kubernetes"}, Spec: corev1.ServiceSpec{ClusterIP: "10.96.0.1"}},
			{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "coredns"}, Spec: corev1.ServiceSpec{ClusterIP: "10.96.0.3",
				ClusterIPs: []string{"10.96.0.3"}, Selector: dns, Ports: []corev1.ServicePort{{Port: 53, Protocol: "UDP"}}}}},
		pods: []corev1.Pod{{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Labels: dns}, Spec: corev1.PodSpec{NodeName: "a"},
			Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: "Ready", Status: "True"}}}}}}}
	for i, id := range []model.HostID{"a", "b", "c"} {
		h := &goal.Host{}
		h.Node.PodCIDR, j.seen.Goal.Hosts[id] = fmt.Sprintf("10.244.%d.0/24", i), h
		object := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: string(id)}, Spec: corev1.NodeSpec{PodCIDRs: []string{h.Node.PodCIDR}},
			Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: "Ready", Status: "True"}},
				Addresses: []corev1.NodeAddress{{Type: "InternalIP", Address: "192.0.2.1"}}}}
		j.nodes = append(j.nodes, object)
		j.tested = append(j.tested, &node{id: id, object: object, fresh: true, pod: &corev1.Pod{},
			addresses: parseAddresses(fmt.Sprintf("10.244.%d.2", i)), resolvers: []resolver{{netip.MustParseAddr("10.96.0.3"), "cluster.local"}}})
	}
	return j
}

func settings(parts ...string) host.Reply {
	frames := host.NewFrames()
	return frames.Partial(frames.Print(parts...))
}

func bridgeFilter(address, value string) host.Reply {
	return settings("bridge", address, "net/bridge/bridge-nf-call-iptables", value)
}

func withPlugin(j judge, name string) {
	j.seen.Goal.File.Spec.Network.CNI = spec.CNINone
	j.pods = append(j.pods, corev1.Pod{Spec: corev1.PodSpec{HostNetwork: true,
		Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/etc/cni/net.d"}}}}}})
	c := j.tested[2]
	c.settings, c.addresses = settings("cni", `"type": "`+name+`"`), parseAddresses("10.244.77.2")
	c.object.Annotations = map[string]string{"flannel.alpha.coreos.com/kube-subnet-manager": "true"}
}

var denyAll = networking.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "deny"},
	Spec: networking.NetworkPolicySpec{PolicyTypes: []networking.PolicyType{"Ingress", "Egress"}}}

func TestVerdicts(t *testing.T) {
	const cutOff = "a>c b>c c>a c>b c>dns c>api"
	for name, c := range map[string]struct {
		change func(judge)
		fails  string // FROM>KIND or FROM>PEER
		want   string // each node's errors, warnings, unknowns and skips
		says   string
	}{
		"healthy":           {want: "a: b: c:"},
		"one node cut off":  {fails: cutOff, want: "a: b: c:EE", says: "its pods cannot be reached from a, b"},
		"one missing route": {fails: "a>c", want: "a:E b: c:", says: "the pod 10.244.2.2 on c (timed out)"},
		"no Services":       {fails: "c>dns c>api", want: "a: b: c:E", says: "kube-proxy"},
		"forwarding off": {func(j judge) { j.tested[2].settings = settings("net/ipv4/ip_forward", "0") }, cutOff, "a: b: c:EEE",
			"c: net.ipv4.ip_forward is 0"},
		"bridge netfilter off": {func(j judge) { j.tested[2].settings = bridgeFilter("10.244.2.1/24", "0") }, "", "a: b: c:W", "same node"},
		"bridge netfilter off, and no DNS": {func(j judge) { j.tested[2].settings = bridgeFilter("10.244.2.1/24", "0") }, "c>dns",
			"a: b: c:EE", "bridge-nf-call-iptables is 0"},
		"bridge netfilter on": {func(j judge) { j.tested[2].settings = bridgeFilter("10.244.2.1/24", "1") }, "", "a: b: c:", ""},
		"no bridge to filter": {func(j judge) { j.tested[2].settings = bridgeFilter("", "0") }, "", "a: b: c:", ""},
		"unmanaged bridge": {func(j judge) { withPlugin(j, "bridge"); j.tested[2].settings = bridgeFilter("10.244.2.1/24", "0") }, "",
			"a: b: c:", ""},
		"wrong name server": {func(j judge) { j.tested[2].resolvers[0].address = netip.MustParseAddr("10.96.0.10") }, "c>dns", "a: b: c:EE",
			"kube-system/coredns has the address 10.96.0.3"},
		"no name server": {func(j judge) { j.tested[2].resolvers, j.tested[2].noResolver = nil, true }, "", "a: b: c:E", "no cluster DNS"},
		"former range with flannel": {func(j judge) { withPlugin(j, "flannel") }, "", "a: b: c:E",
			"outside the node's range 10.244.2.0/24"},
		"plugin with its own IPAM": {func(j judge) { withPlugin(j, "calico") }, "", "a: b: c:", ""},
		"broken plugin":            {func(j judge) { withPlugin(j, "calico") }, cutOff, "a: b: c:EE", ""},
		"routes left to the operator": {func(j judge) { j.seen.Goal.File.Spec.Network.CNI = spec.CNINone }, cutOff, "a: b: c:WW",
			"add any routes"},
		"second family missing":   {func(j judge) { j.seen.Goal.Hosts["c"].Node.SecondPodCIDR = "fd00::/64" }, "", "a: b: c:E", "fd00::/64"},
		"DNS not scheduled":       {func(j judge) { j.pods[0].Spec.NodeName = "" }, "c>dns", "a: b: c:W", "no DNS pod is scheduled"},
		"DNS not ready":           {func(j judge) { j.pods[0].Status.Conditions = nil }, "c>dns", "a: b: c:E", "no DNS pod is ready"},
		"policy on DNS":           {func(j judge) { j.policies = append(j.policies, denyAll) }, "c>dns", "a: b: c:U", "kube-system/deny"},
		"policy excuses only DNS": {func(j judge) { j.policies = append(j.policies, denyAll) }, "c>dns c>api", "a: b: c:EU", ""},
		"no pod":                  {func(j judge) { j.tested[2].pod, j.tested[2].fresh = nil, false }, "", "a: b: c:S", "no running pod"},
		"no pod and no Services": {func(j judge) { j.tested[2].pod, j.tested[2].fresh = nil, false }, "c>api", "a: b: c:ES",
			"pods on the host network cannot reach the API"},
		"DNS pod with hairpin": {func(j judge) { j.tested[0].pod = &j.pods[0] }, "a>dns", "a:E b: c:", "cluster DNS at"},
		"DNS pod without hairpin": {func(j judge) { j.tested[0].pod, j.tested[0].settings = &j.pods[0], settings("hairpin", "off") },
			"a>dns", "a:S b: c:", "hairpin mode is off"},
		"other pod without hairpin": {func(j judge) { j.tested[0].settings = settings("hairpin", "off") },
			"a>dns", "a:E b: c:", "cluster DNS at"},
		"node ports": {func(j judge) { j.tested[2].thorough, j.services[1].Spec.Ports[0].NodePort = true, 30053 }, "", "a: b: c:S", "node ports"},
		"host lost":  {func(j judge) { j.tested[2].pod, j.tested[2].err = nil, host.ErrUnreachable }, "", "a: b: c:U", ""},
	} {
		j := healthy()
		if c.change != nil {
			c.change(j)
		}
		if got, text := verdicts(j, c.fails); got != c.want || !strings.Contains(text, c.says) {
			t.Errorf("%s: got %q, want %q with %q:\n%s", name, got, c.want, c.says, text)
		}
	}
}

func verdicts(j judge, fails string) (summary, text string) {
	for i, n := range j.tested {
		n.requests = append(j.requestsOf(j.tested, i), j.endpointRequests(j.seen, n)...)
		for k, q := range n.requests {
			if q.peer != nil {
				q.kind = string(q.peer.id)
			} else if q.endpoint != nil {
				q.kind = q.to.Addr().String()
			}
			if strings.Contains(fails+" ", string(n.id)+">"+q.kind+" ") {
				n.requests[k].failure = "timed out"
			}
		}
	}
	for _, n := range j.tested {
		r := j.node(n)
		summary += " " + string(n.id) + ":"
		for _, f := range r.Problems {
			summary += map[finding.Level]string{finding.Error: "E", finding.Warning: "W"}[f.Level]
		}
		summary += strings.Repeat("U", len(r.Unknown)) + strings.Repeat("S", len(r.Skipped))
		text += fmt.Sprintln(r.Problems, r.Unknown, r.Skipped)
	}
	return summary[1:], text
}

func TestRestrictedPodsAreNoSources(t *testing.T) {
	pod := func(namespace string) corev1.Pod {
		return corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace}, Spec: corev1.PodSpec{NodeName: "a"},
			Status: corev1.PodStatus{Phase: corev1.PodRunning, PodIP: "10.244.0.2"}}
	}
	o := objects{pods: []corev1.Pod{pod("default"), pod("kube-system")}, policies: []networking.NetworkPolicy{denyAll}}
	if got := o.sources("a"); len(got) != 1 || got[0].Namespace != "default" {
		t.Errorf("with a default deny: %v", got)
	}
	allow := denyAll
	allow.Spec.Ingress, allow.Spec.Egress = []networking.NetworkPolicyIngressRule{{}}, []networking.NetworkPolicyEgressRule{{}}
	o.policies = append(o.policies, allow)
	if got := o.sources("a"); len(got) != 2 || got[0].Namespace != "kube-system" {
		t.Errorf("with a policy that allows everything: %v", got)
	}
}

func TestDNS(t *testing.T) {
	if r, ok := parseResolver("search a.svc.example.org svc.example.org example.org\nnameserver fd00::a\nnameserver 192.0.2.1\n"); !ok ||
		r != (resolver{netip.MustParseAddr("fd00::a"), "example.org"}) {
		t.Errorf("a pod's resolv.conf: %v", r)
	}
	if r, ok := parseResolver("search example.org\nnameserver 192.0.2.1\n"); ok {
		t.Errorf("the host's resolv.conf: %v", r)
	}
	api, name := netip.MustParseAddr("10.96.0.1"), dnsmessage.MustNewName("kubernetes.")
	for address, right := range map[[4]byte]bool{api.As4(): true, {192, 0, 2, 1}: false} {
		packed, err := (&dnsmessage.Message{Questions: []dnsmessage.Question{{Name: name}},
			Answers: []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: name}, Body: &dnsmessage.AResource{A: address}}}}).Pack()
		if wrong := wrongAnswer(base64.StdEncoding.EncodeToString(packed), api); err != nil || (wrong == "") != right {
			t.Errorf("%v: %q, %v", address, wrong, err)
		}
	}
}

func TestWaitsOnlyWhileThatCanHelp(t *testing.T) {
	failed := finding.List{{Level: finding.Error}}
	for want, r := range map[time.Duration]Result{0: {Problems: failed, permanent: true}, requestLimit: {Problems: failed},
		limits.NodeStart: {Problems: failed, starting: true}, peerLimit: {starting: true}} {
		if r.worthRetrying(want, true) || want > 0 && !r.worthRetrying(want-time.Second, true) {
			t.Errorf("%+v is not retried for exactly %s", r, want)
		}
	}
	if (Result{Unknown: []string{"off"}, unreachable: true}).worthRetrying(0, true) {
		t.Error("a host that is off is waited for")
	}
}

func TestLosses(t *testing.T) {
	for fails, want := range map[string]Loss{"c>dns": {DNS: true, TimedOut: true}, "c>a": {To: "a", TimedOut: true},
		"a>c b>c": {Inbound: true}} {
		j := healthy()
		verdicts(j, fails)
		r := j.node(j.tested[2])
		if want.Problem = r.Problems[0].Problem; len(r.Losses) != 1 || r.Losses[0] != want {
			t.Errorf("%s: %+v", fails, r.Losses)
		}
		if got := Losses(r.Problems[0]); len(got) != 1 || got[0] != want {
			t.Errorf("%s: the finding has %+v", fails, got)
		}
	}
}

func TestUnreachableAPIComesBeforeDNSPods(t *testing.T) {
	j := healthy()
	j.pods[0].Status.Conditions = nil

	_, text := verdicts(j, "c>dns c>api")

	api, dns := strings.Index(text, "cannot reach the API"), strings.Index(text, "no DNS pod is ready")
	if api < 0 || dns < api {
		t.Errorf("the API is not named first:\n%s", text)
	}
}
