package status

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/testenv"
)

// A former endpoint can be retired only if no client is connected to it or configured to use it.
func TestFormerEndpoint(t *testing.T) {
	const old = "old.example.com:9443"
	for name, at := range map[string]struct {
		change func(*observe.Observation)
		says   string
	}{
		"nobody": {func(*observe.Observation) {}, "no clients are connected to the former endpoint " + old},
		"who is connected": {func(o *observe.Observation) {
			f := o.Facts["w1"]
			f.Clients = map[string][]string{"9443": {"192.0.2.77"}}
			o.Facts["w1"] = f
		}, "still used: 192.0.2.77 on w1"},
		"a kubelet is told": {func(o *observe.Observation) {
			f := o.Facts["w1"]
			f.Server = "https://" + old
			o.Facts["w1"] = f
		}, "still used: the kubelet on w1"},
		"kube-proxies are told": {func(o *observe.Observation) { o.API.Names = map[string]string{"kube-proxy": "https://" + old} },
			"still used: the ConfigMap kube-proxy"},
		"a kube-proxy was told before": {func(o *observe.Observation) {
			o.Have.Edit("w1", func(h *model.Host) { h.ProxyServer = model.Is(observe.OlderServer) })
		}, "possibly kube-proxy on w1"},
	} {
		o := observation(t)
		o.Goal.Base.Spec.FormerEndpoints = []string{old}
		at.change(o)
		s := Of(o, nil, "", time.Now())
		notes := strings.Join(s.Notes, "\n")
		if free := strings.Contains(notes, "remove it from formerEndpoints"); !strings.Contains(notes, at.says) || free != (name == "nobody") {
			t.Errorf("%s: %s", name, notes)
		}
	}
}

// Problems that keep clients from the endpoint are reported, even if no managed unit shows them.
func TestClients(t *testing.T) {
	o := observation(t)
	name := o.Goal.File.EndpointHost()
	for _, id := range []model.HostID{"cp1", "cp2", "w1"} {
		f := o.Facts[id]
		f.Server, f.Resolved = "https://"+name+":8443", []string{"192.0.2.100"}
		if f.Addresses = []string{"127.0.0.1", "192.0.2.1"}; id != "w1" {
			f.Addresses = []string{"127.0.0.1", "192.0.2.100"}
		}
		o.Facts[id] = f
	}
	o.API.Proxies = []kubeapi.Reader{{Node: "w1", Looping: true}, {Node: "cp1", Restarts: 3}}
	o.API.DNS = o.API.Proxies
	says := strings.Join(Of(o, nil, "", time.Now()).Problems, "\n")
	testenv.Contains(t, says, "cp1 and cp2 hold the endpoint's address 192.0.2.100", "kube-proxy is crash-looping on w1,",
		"CoreDNS is crash-looping on w1;")
}

// Certificates that were issued together share one line, and users' kubeconfigs are named.
func TestAllExpired(t *testing.T) {
	o := observation(t)
	f := o.Facts["cp1"]
	f.Personal = map[string][]byte{"/root/.kube/config": f.Files["/etc/kubernetes/pki/apiserver.crt"],
		"/of/another/authority": f.Files["/etc/kubernetes/pki/etcd/peer.crt"]}
	o.Facts["cp1"] = f
	if s := Of(o, nil, "", now); len(s.Notes) > 0 {
		t.Errorf("in time: %q", s.Notes)
	}
	s := Of(o, nil, "", now.AddDate(2, 0, 0))
	if len(s.Problems) != 1 || !strings.Contains(s.Problems[0], "certificates on cp1, cp2, cp3, w1") ||
		len(s.Notes) != 1 || !strings.Contains(s.Notes[0], "/root/.kube/config on cp1 has expired") {
		t.Errorf("%q\n%q", s.Problems, s.Notes)
	}
}

func TestNodeSaysWhyNotReady(t *testing.T) {
	o := observation(t)
	o.API.Nodes["cp2"] = kubeapi.NodeStatus{Name: "cp2", Why: "cni plugin not initialized"}
	if says := Of(o, nil, "", now).Text(); !strings.Contains(says, "node cp2 is not ready: cni plugin not initialized") {
		t.Error(says)
	}
}

// Running members that did not respond to quorate may still be serving others.
func TestMuteEtcdIsNotWithoutQuorum(t *testing.T) {
	o := observation(t)
	o.Have.Edit("cp1", func(h *model.Host) { h.Etcd.Healthy = model.Unknown[bool]("no answer in time") })
	o.Have.Edit("cp2", func(h *model.Host) { h.Etcd.Member = model.Unknown[model.Member]("no list in time") })
	says := Of(o, nil, "", now).Text()
	if strings.Contains(says, "has no quorum") || strings.Contains(says, "no API server") ||
		!strings.Contains(says, "etcd on cp2 could not be queried") {
		t.Error(says)
	}
}
