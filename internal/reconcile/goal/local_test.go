package goal

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

const localFile = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.34.3, flavour: kubeadm}
  controlPlaneEndpoint: api.example.com:6443
  loadBalancer: {kind: local}
  network: {cni: none}
  encryption: {provider: none}
  adopted:
    from: kubeadm
    etcdUnit: true
    hosts: [a, direct, proxied]
    runs: {front-door: [proxied]}
    paths: {etcdCA: /s/ca.pem, etcdCAKey: /s/ca-key.pem, etcdClient: /s/node-a.pem, etcdClientKey: /s/node-a-key.pem, loadBalancer: /p.cfg}
    certificates: {/s/member-a.pem: /s/member-a-key.pem}
  hosts:
    - {name: a, address: 192.0.2.1, roles: [control-plane]}
    - {name: direct, address: 192.0.2.11, roles: [worker]}
    - {name: proxied, address: 192.0.2.12, roles: [worker]}
    - {name: new, address: 192.0.2.13, roles: [worker]}
`

const secondNode = "    - {name: b, address: 192.0.2.2, roles: [control-plane]}\n"

func localGoal(t *testing.T, text string) *Goal {
	t.Helper()
	file := file(t, text)
	versions, err := artifact.Resolve(file.Spec.Kubernetes.Version, nil)
	if err != nil {
		t.Fatal(err)
	}
	first := HostTraits{EndpointAt: []string{"192.0.2.1"}}
	g, err := Build(file, Artifacts{Versions: versions},
		map[model.HostID]HostTraits{"a": first, "b": {NewMember: true}, "direct": first, "proxied": {EndpointAt: []string{"127.0.0.1"}}})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// An adopted worker that connects to the only control plane node is left alone until there is another.
func TestLocalProxies(t *testing.T) {
	for text, direct := range map[string]component.Proxy{localFile: component.NoProxy, localFile + secondNode: component.OwnProxy} {
		g := localGoal(t, text)
		for id, want := range map[model.HostID]component.Proxy{"a": component.NoProxy, "direct": direct, "proxied": component.AdoptedProxy,
			"new": component.OwnProxy} {
			h := g.Hosts[id]
			if h.Inputs.Proxy != want || (h.Services[model.Balancer] != nil) != (want == component.OwnProxy) {
				t.Errorf("%d control plane nodes: %s has the proxy %d, want %d", len(g.controlPlanes), id, h.Inputs.Proxy, want)
			}
			if named := strings.Contains(h.System.HostsBlock, "127.0.0.1 api.example.com"); named != (want == component.OwnProxy) {
				t.Errorf("%d control plane nodes: %s gets the hosts entries %q", len(g.controlPlanes), id, h.System.HostsBlock)
			}
		}
	}
}

func TestJoiningMemberIsAUnit(t *testing.T) {
	g := localGoal(t, localFile+secondNode)
	b := g.Hosts["b"]
	paths := lists.Map(b.Certs, func(c pki.Cert) string { return c.Path })
	paths = lists.Where(paths, func(p string) bool { return strings.HasPrefix(p, "/s/") })
	if !slices.Equal(paths, []string{"/s/node-a.pem", "/s/member-b.pem"}) {
		t.Errorf("its etcd certificates are %v", paths)
	}
	if b.Inputs.Pods[model.Etcd] || !b.Services[model.Etcd].IsAdopted() || !b.Inputs.Pods[model.APIServer] {
		t.Errorf("its static pods are %v", b.Inputs.Pods)
	}
	gone := func(url string) bool { return strings.Contains(url, "192.0.2.9") }
	got := g.EtcdEndpoints([]string{"https://192.0.2.9:2379", "https://192.0.2.1:2379"}, gone)
	if !slices.Equal(got, []string{"https://192.0.2.1:2379", "https://192.0.2.2:2379"}) {
		t.Errorf("kubeadm gets the members %v", got)
	}
}

// Only a ConfigMap that points to a removed host changes.
func TestKeepPublished(t *testing.T) {
	g := localGoal(t, localFile)
	const old, loopback = "https://192.0.2.9:6443", "https://127.0.0.1:6443"
	g.KeepPublished(model.Published{ClusterInfo: model.Is(old), KubeProxy: model.Is(loopback), KubeadmConfig: model.Is("")},
		func(url string) bool { return url == old })
	if p := g.Want.Published; !p.ClusterInfo.Is("https://192.0.2.1:6443") || !p.KubeProxy.Is(loopback) || p.KubeadmConfig.Known() {
		t.Errorf("%+v", p)
	}
}

// Two adopted API servers use the only member, and the second node gets the etcd role.
func TestAdoptedNodeBecomesAMember(t *testing.T) {
	g := localGoal(t, strings.Replace(localFile, "hosts: [a, ", "hosts: [a, b, ", 1)+secondNode)
	have := model.New("t")
	for _, id := range []model.HostID{"a", "b"} {
		have.Put(id, model.Host{EtcdVia: model.Is(model.Route{Kind: model.EachDirectly, Backends: model.SetOf[model.HostID]("a")})})
	}
	g.KeepObserved(have)
	for _, id := range []model.HostID{"a", "b"} {
		if got := g.Want.Hosts[id].EtcdVia.Or(model.Route{}).Backends; got != model.SetOf[model.HostID]("a", "b") {
			t.Errorf("the API server on %s is to use %s", id, got)
		}
	}
}

// The adopted proxy's unit has a common name, which may be another service on other hosts.
func TestProxyUnitIsNotRetired(t *testing.T) {
	g := localGoal(t, strings.Replace(localFile, "    runs:", "    units: {front-door: haproxy}\n    runs:", 1))
	if unit := g.Layout.Unit(model.Nginx); unit != "haproxy" {
		t.Errorf("with kind local the unit is %s", unit)
	}
	g.File.Spec.LoadBalancer.Kind = spec.BuiltinBalancer
	if unit := LayoutOf(g.File).Unit(model.Nginx); unit == "haproxy" {
		t.Errorf("with kind builtin, %s counts as quorate's own", unit)
	}
}
