package roll

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

// fakeCluster is a roll that reboots the hosts of a cluster with one pod, on w1.
type fakeCluster struct {
	*Roll
	sections     []string // what every host responds to a script
	deniesPods   bool
	hidesPods    bool
	nodeSelector string // the pod's
}

func (c *fakeCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	switch {
	case r.URL.Path == "/api/v1/pods" && c.hidesPods:
		w.WriteHeader(http.StatusForbidden)
	case r.URL.Path == "/api/v1/pods":
		fmt.Fprint(w, `{"items": [{"metadata": {"namespace": "shop", "name": "cart", "ownerReferences": [{"uid": "1", "controller": true}]},
			"spec": {"nodeName": "w1", "volumes": [{"configMap": {"name": "kube-root-ca.crt"}}],
			"nodeSelector": {`+c.nodeSelector+`}}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}}]}`)
	case r.URL.Path == "/api/v1/namespaces/shop/pods" && c.deniesPods:
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 403, "message": "violates PodSecurity"}`)
	default:
		fmt.Fprint(w, `{}`)
	}
}

func newFakeCluster(t *testing.T) *fakeCluster {
	parsed := observetest.Parse(t, []byte(`apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: api.example:8443
  hosts:
    - {name: cp1, address: 192.0.2.1, roles: [control-plane]}
    - {name: cp2, address: 192.0.2.2, roles: [control-plane]}
    - {name: cp3, address: 192.0.2.3, roles: [control-plane]}
    - {name: w1, address: 192.0.2.4, roles: [worker]}
    - {name: w2, address: 192.0.2.5, roles: [worker]}
`))
	keys := pkitest.Keys(t)
	c := &fakeCluster{Roll: &Roll{seen: &observe.Observation{Goal: parsed.Goal(t), Shared: &keys, Facts: map[model.HostID]inspect.Facts{},
		Have: steptest.MadeBy(steptest.KubeadmOutside, "cp1 cp2 cp3", "w1 w2")}}}

	cert, key := pkitest.Issue(t, keys, pki.Cert{Issuer: pki.KubernetesCA, CommonName: "api", DNS: []string{"kubernetes"}, Server: true},
		time.Now())
	server := httptest.NewUnstartedServer(c)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{testenv.Must(tls.X509KeyPair(cert, key))}}
	server.StartTLS()
	t.Cleanup(server.Close)

	c.Hosts = map[model.HostID]host.Host{}
	c.seen.API.Nodes = map[model.HostID]kubeapi.NodeStatus{}
	for _, id := range c.seen.Have.IDs() {
		h := hosttest.New(string(id))
		h.DialTo("tcp", inspect.Facts{}.APIAddress(c.seen.Goal.Layout), "tcp", server.Listener.Addr().String())
		h.Handle(func(_ context.Context, _ host.Cmd, script []byte) (host.Result, error) {
			return hosttest.Framed(script, append([]string{"boot", "1"}, c.sections...)...)
		})
		c.Hosts[id] = h
		c.seen.Facts[id] = inspect.Facts{Marker: "t"}
		c.seen.API.Nodes[id] = kubeapi.NodeStatus{Ready: true, BootID: "1"}
	}
	c.Engine = engine.New(parsed.File, parsed.Artifacts, c.Hosts)
	c.Reboot = Always
	return c
}

// refusal plans a roll of some hosts, and returns why it would not start.
func (c *fakeCluster) refusal(t *testing.T, hosts string) error {
	c.record.Remaining = steptest.Hosts(hosts).List()
	p := plan.Plan{Have: c.seen.Have}
	c.schedule(&p, c.seen.Goal.Want)
	c.Change = c.Review(t.Context(), apply.Rolling, c.uncordoned(), p)
	return c.Change.Refusal()
}

func TestHostFaults(t *testing.T) {
	forced, damaged := []string{"force-new-cluster", "/etcd.yaml"}, []string{"checkpoints", "/cpu_manager_state"}
	for name, tc := range map[string]struct {
		sections        []string
		script, reboot  string
		refused, warned bool
	}{
		"no fault":                    {reboot: Always},
		"etcd would start alone":      {sections: forced, reboot: Always, refused: true},
		"a script may restart etcd":   {sections: forced, script: "x", reboot: Never, refused: true},
		"the kubelet would not start": {sections: damaged, reboot: IfNeeded, refused: true},
		"a script may repair that":    {sections: damaged, script: "x", reboot: Always, warned: true},
		"nothing is rebooted":         {sections: damaged, script: "x", reboot: Never},
		"swap returns at boot":        {sections: []string{"swap-at-boot", "/swap.img", "kubelet-config 0", "{}"}, reboot: Always, refused: true},
		"the reboot is the repair":    {sections: []string{"runtime", "28"}, reboot: Always},
	} {
		c := newFakeCluster(t)
		c.sections = tc.sections
		c.Script = tc.script
		c.Reboot = tc.reboot
		if err := c.refusal(t, "cp1"); (err != nil) != tc.refused || c.Change.WarnsOf("cp1") != tc.warned {
			t.Errorf("%s: got %v for\n%s", name, err, c.Change.Text())
		}
	}
}

func TestFaultThatAScriptCausesPreventsTheReboot(t *testing.T) {
	c := newFakeCluster(t)
	c.Script = "x"
	testenv.Check(t, c.refusal(t, "cp1"), c.wouldComeBack(t.Context(), "cp1"))

	c.sections = []string{"checkpoints", "/cpu_manager_state"}
	testenv.Contains(t, fmt.Sprint(c.wouldComeBack(t.Context(), "cp1")), "/cpu_manager_state")
}

func TestPodsThatWouldNotBeReplaced(t *testing.T) {
	c := newFakeCluster(t)
	testenv.Check(t, c.refusal(t, "w1"))

	c.deniesPods = true
	testenv.Contains(t, fmt.Sprint(c.refusal(t, "w1")), "shop/cart", "--accept-outage")
}

func TestEndpointAtOneNodesAddress(t *testing.T) {
	c := newFakeCluster(t)
	c.seen.Have.Fixed = []model.FixedClient{{Name: "clients of the endpoint", Hosts: steptest.Hosts("cp1"), Fix: "add a load balancer"}}
	testenv.Check(t, c.refusal(t, "cp2 cp3"))
	testenv.Contains(t, fmt.Sprint(c.refusal(t, "cp1")), "clients of the endpoint", "--accept-outage")
	testenv.Contains(t, c.Change.Text(), "add a load balancer")
}

func TestOperatorsKeepalived(t *testing.T) {
	c := newFakeCluster(t)
	c.seen.Goal.File.Spec.LoadBalancer.Kind = spec.ExternalBalancer
	holders := func(hosts string) {
		c.seen.Have.Fixed = []model.FixedClient{{Name: "clients of the endpoint", Hosts: steptest.Hosts(hosts), Needs: model.AnyNode,
			Separate: true}}
	}
	proxy := []inspect.Listener{{Port: "8443"}}
	c.seen.Facts["cp1"] = inspect.Facts{Keepalived: true, Listeners: proxy}
	before := observe.BeforeRoll{Working: mustReturn(c.seen, "cp1")}

	t.Log("a host is not back without either part")
	for missing, facts := range map[string]inspect.Facts{ownKeepalived: {Listeners: proxy}, listenerOn + "8443": {Keepalived: true}} {
		c.seen.Facts["cp1"] = facts
		testenv.Contains(t, fmt.Sprint(serves(c.seen, "cp1", before, "1")), missing)
	}

	t.Log("a host that has become the last holder does not go down")
	holders("cp1 cp2")
	testenv.Check(t, c.refusal(t, "cp2"))
	holders("cp2")
	testenv.Contains(t, fmt.Sprint(c.mayGoDown(c.Change.Plan().Stages[0], false)), "clients of the endpoint")

	t.Log("a resumed roll counts on the host in progress")
	c.record.Current = map[model.HostID]observe.BeforeRoll{"cp1": before}
	testenv.Check(t, c.refusal(t, "cp1 cp2"))
}

func TestOnlyTheControlPlanesListenersMustReturn(t *testing.T) {
	c := newFakeCluster(t)
	c.seen.Goal.File.Spec.LoadBalancer.Kind = spec.ExternalBalancer
	c.seen.Have.Fixed = []model.FixedClient{{Server: "https://[fd00::1]:2383, https://[fd00::2]:2383", Hosts: steptest.Hosts("cp1 cp2"),
		Needs: model.MostHosts, Separate: true}}
	for id, want := range map[model.HostID]string{"cp1": "[a listener on port 8443 a listener on port 2383]", "w1": "[]"} {
		c.seen.Facts[id] = inspect.Facts{Listeners: []inspect.Listener{{Port: "8443"}, {Port: "2383"}}}
		if got := lists.Without(mustReturn(c.seen, id), working(c.seen.Have.Hosts[id])); fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", id, got, want)
		}
	}
}

func TestStageDoesNotBeginWithoutTheListOfPods(t *testing.T) {
	c := newFakeCluster(t)
	c.sections = []string{"attempts", "0"}
	c.ReadyTimeout = time.Nanosecond
	testenv.Check(t, c.refusal(t, "w1"))
	c.checker = c.newChecker()
	c.hidesPods = true
	stage := c.Change.Plan().Stages[0]
	testenv.Contains(t, fmt.Sprint(c.begin(t.Context(), stage)), "could not be listed", "--accept-loss pods")

	c.record.Current = nil
	c.checker.Accepted = []string{"pods"}
	testenv.Check(t, c.begin(t.Context(), stage))
}

func TestOnlyTheLastStageMayLeaveAReplicaPending(t *testing.T) {
	r := &Roll{record: observe.Roll{Current: map[model.HostID]observe.BeforeRoll{"w1": {Cordoned: true}, "w2": {}}}}
	for remaining, want := range map[string]string{"w1 w2": "[w1]", "w1 w2 w3": "[]"} {
		r.record.Remaining = steptest.Hosts(remaining).List()
		if got := fmt.Sprint(r.leftCordoned(r.record.InProgress())); got != want {
			t.Errorf("with %s remaining: got %s", remaining, got)
		}
	}
}
