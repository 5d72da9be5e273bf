package podnetwork

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discovery "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// withEndpoints is like healthy, with API servers and DNS pods on a and b.
func withEndpoints() judge {
	j := healthy()
	j.seen.Have.Hosts, j.seen.Goal.Want.Hosts = map[model.HostID]model.Host{}, map[model.HostID]model.Host{}
	j.services[0].Spec.Ports = []corev1.ServicePort{{Name: "https", Port: 443, Protocol: "TCP"}}
	j.services[1].Spec.Ports = []corev1.ServicePort{{Name: "dns", Port: 53, Protocol: "UDP"}, {Name: "tcp", Port: 53, Protocol: "TCP"}}
	of := func(s corev1.Service) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: s.Namespace, Labels: map[string]string{discovery.LabelServiceName: s.Name}}
	}
	api := discovery.EndpointSlice{ObjectMeta: of(j.services[0]),
		Ports: []discovery.EndpointPort{{Name: new("https"), Port: new(int32(6443))}}}
	dns := discovery.EndpointSlice{ObjectMeta: of(j.services[1]),
		Ports: []discovery.EndpointPort{{Name: new("dns"), Port: new(int32(53))}, {Name: new("tcp"), Port: new(int32(1053))}}}
	for i, id := range []model.HostID{"a", "b"} {
		h := model.Host{Roles: model.ControlPlane, Address: fmt.Sprintf("192.0.2.%d", i+1)}
		j.seen.Have.Hosts[id], j.seen.Goal.Want.Hosts[id] = h, h
		api.Endpoints = append(api.Endpoints, discovery.Endpoint{Addresses: []string{h.Address}})
		dns.Endpoints = append(dns.Endpoints, discovery.Endpoint{Addresses: []string{fmt.Sprintf("10.244.%d.9", i)}, NodeName: new(string(id))})
	}
	j.endpointSlices = []discovery.EndpointSlice{api, dns}
	return j
}

func TestWhichEndpointsAreTested(t *testing.T) {
	const api, dns = "apiserver:a:6443 apiserver:b:6443", " dns:a:53 dns:b:53"
	onB := func(edit func(*model.Host)) func(judge) { return func(j judge) { j.seen.Have.Edit("b", edit) } }
	dnsOnB := func(j judge) *discovery.Endpoint { return &j.endpointSlices[1].Endpoints[1] }
	for name, c := range map[string]struct {
		change func(judge)
		want   string
	}{
		"all":             {func(judge) {}, api + dns},
		"not ready":       {func(j judge) { dnsOnB(j).Conditions.Ready = new(false) }, api + " dns:a:53"},
		"terminating":     {func(j judge) { dnsOnB(j).Conditions.Terminating = new(true) }, api + " dns:a:53"},
		"node deleted":    {func(j judge) { dnsOnB(j).NodeName = new("gone") }, api + " dns:a:53"},
		"node NotReady":   {func(j judge) { j.nodes[1].Status.Conditions = nil }, api + " dns:a:53"},
		"host down":       {onB(func(h *model.Host) { h.Unresponsive = true }), "apiserver:a:6443 dns:a:53"},
		"API server down": {onB(func(h *model.Host) { h.Ready = model.Is(false) }), "apiserver:a:6443" + dns},
		"host leaving":    {func(j judge) { delete(j.seen.Goal.Want.Hosts, "b") }, "apiserver:a:6443 dns:a:53"},
		"unlisted host":   {func(j judge) { delete(j.seen.Goal.Want.Hosts, "b"); onB(func(h *model.Host) { h.Unlisted = true })(j) }, api + dns},
		"another Service": {func(j judge) { j.endpointSlices[1].Labels = nil }, api},
		"local policy": {func(j judge) {
			j.services[1].Spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyLocal)
		}, api},
		"node-local DNS": {func(j judge) { j.tested[2].resolvers[0].address = netip.MustParseAddr("169.254.20.10") },
			api + " tcp:a:1053 tcp:b:1053"},
		"IPv6, an IPv4 pod": {func(j judge) { dnsOnB(j).Addresses = []string{"fd00::9"} }, api + " dns:a:53"},
		"dual stack": {func(j judge) {
			dnsOnB(j).Addresses, j.tested[2].addresses = []string{"fd00::9"}, parseAddresses("10.244.2.2 fd00::2")
		}, api + dns},
	} {
		j := withEndpoints()
		c.change(j)
		got := lists.Map(j.endpointRequests(j.seen, j.tested[2]), func(q request) string {
			return fmt.Sprintf("%s:%s:%d", q.kind, q.endpoint.node, q.to.Port())
		})
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestFailedEndpoints(t *testing.T) {
	deny := func(j judge) { j.policies = append(j.policies, denyAll) }
	for name, c := range map[string]struct {
		change            func(judge)
		fails, want, says string
	}{
		"API":              {nil, "c>192.0.2.2", "a: b: c:E", "the API endpoint 192.0.2.2:6443 on b (timed out)"},
		"DNS":              {nil, "c>10.244.1.9", "a: b: c:E", "the DNS endpoint 10.244.1.9:53 on b (timed out)"},
		"from every node":  {nil, "a>10.244.1.9 b>10.244.1.9 c>10.244.1.9", "a:E b:E c:E", "failed from every node"},
		"policy on DNS":    {deny, "c>10.244.1.9", "a: b: c:U", "kube-system/deny"},
		"policy, API":      {deny, "c>192.0.2.2", "a: b: c:E", "between this node and the endpoint's node"},
		"unmanaged routes": {func(j judge) { j.seen.Goal.File.Spec.Network.CNI = spec.CNINone }, "c>192.0.2.2", "a: b: c:W", "add any routes"},
	} {
		j := withEndpoints()
		if c.change != nil {
			c.change(j)
		}
		if got, text := verdicts(j, c.fails); got != c.want || !strings.Contains(text, c.says) {
			t.Errorf("%s: got %q, want %q with %q:\n%s", name, got, c.want, c.says, text)
		}
	}
}

func TestEndpointRemovedDuringTheCheck(t *testing.T) {
	j := withEndpoints()
	verdicts(j, "c>10.244.1.9")
	c := j.tested[2]
	if j.dropFormerEndpoints(j.seen, c); !c.failed() {
		t.Error("the failure of a current endpoint was dropped")
	}
	j.endpointSlices[1].Endpoints[1].Conditions.Ready = new(false)
	if j.dropFormerEndpoints(j.seen, c); c.failed() {
		t.Error("the failure of a former endpoint was kept")
	}
}

func TestRefusalIsNotBlamedOnAMissingRoute(t *testing.T) {
	j := withEndpoints()
	j.seen.Goal.File.Spec.Network.CNI = spec.CNINone
	verdicts(j, "c>192.0.2.2")
	c := j.tested[2]
	for i, q := range c.requests {
		if q.failure != "" {
			c.requests[i].failure = "connection refused"
		}
	}

	got := j.node(c).Problems

	if len(got) != 1 || got[0].Fix == "" || strings.Contains(got[0].Fix, "add any routes") {
		t.Errorf("got %+v", got)
	}
}
