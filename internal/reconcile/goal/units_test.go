package goal

import (
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
)

const handmadeFile = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: 127.0.0.1:8443
  loadBalancer: {kind: nginx}
  network: {cni: none}
  encryption: {provider: none}
  addons: {ownDNS: true}
  adopted:
    from: units
    hosts: [cp1, cp2, cp3, w1]
    units: {etcd: kube-etcd}
    runs: {etcd: [cp1, cp2, cp3], kube-apiserver: [cp1, cp2, cp3], front-door: [cp1, cp2, cp3, w1], kubelet: w1}
    addresses: {cp1: 192.0.2.11, cp2: 192.0.2.12, cp3: 192.0.2.13}
  hosts:
    - {name: cp1, address: 192.0.2.11, roles: [control-plane]}
    - {name: cp2, address: 192.0.2.12, roles: [control-plane]}
    - {name: w1, address: 192.0.2.21, roles: [worker]}
`

// With hand-written units, the running components and their routes are desired as they are, except for hosts that are being removed.
func TestHandmade(t *testing.T) {
	g := build(t, handmadeFile, nil)
	cp1 := g.Want.Hosts["cp1"]
	if cp1.Roles.Node() || !cp1.Roles.Has(model.ControlPlane) || !g.Want.Hosts["w1"].Roles.Node() {
		t.Errorf("cp1 is to be a node, or w1 none: %v", cp1.Roles)
	}
	for v, s := range g.Hosts["cp1"].Services {
		switch model.Component(v) {
		case model.Etcd, model.APIServer, model.Nginx:
			if s == nil || !s.IsAdopted() || !cp1.Components[v].Disk.Is(service.AsFound) {
				t.Errorf("%s is not wanted as it was found", model.Component(v))
			}
		default:
			if s != nil {
				t.Errorf("%s is wanted, which does not run there", model.Component(v))
			}
		}
	}
	if len(g.Hosts["cp1"].Certs) > 0 || g.Hosts["cp1"].System.HostsBlock != "" || len(g.NeedsOf("cp1")) > 0 {
		t.Error("certificates, names or packages are wanted")
	}
	seen := g.Want.Clone()
	seen.Put("cp3", model.Host{}) // it is being removed; 192.0.2.99 is unknown
	all := model.SetOf[model.HostID]("cp1", "cp2", "cp3", "192.0.2.99")
	seen.Edit("cp1", func(h *model.Host) {
		h.Backends, h.EtcdVia = model.Is(all), model.Is(model.Route{Kind: model.EachDirectly, Backends: all})
	})
	g.KeepObserved(seen)
	stay := model.SetOf[model.HostID]("cp1", "cp2", "192.0.2.99")
	if cp1 = g.Want.Hosts["cp1"]; !cp1.Backends.Is(stay) || !cp1.EtcdVia.Is(model.Route{Kind: model.EachDirectly, Backends: stay}) {
		t.Errorf("its balancer is to lead to %s, its API server to %s", cp1.Backends, cp1.EtcdVia)
	}
	proxied := model.Is(model.Route{Kind: model.LocalBalancer})
	seen.Edit("cp2", func(h *model.Host) { h.EtcdVia = proxied })
	if g.KeepObserved(seen); g.Want.Hosts["cp2"].EtcdVia != proxied {
		t.Errorf("an API server that reaches etcd through a proxy is to use %s", g.Want.Hosts["cp2"].EtcdVia)
	}
	// A new host is not a node either, gets none of quorate's components, and is added to every list.
	g = build(t, handmadeFile+"    - {name: cp4, address: 192.0.2.14, roles: [control-plane]}\n", nil)
	seen.Put("cp4", model.Host{EtcdVia: model.Is(model.Route{}), Backends: model.Is(model.HostSet{})})
	g.KeepObserved(seen)
	every := model.SetOf[model.HostID]("cp1", "cp2", "cp4")
	cp4, h := g.Want.Hosts["cp4"], g.Hosts["cp4"]
	if cp4.Roles.Node() || len(h.Binaries)+len(h.Images)+len(h.Certs) > 0 || !h.Services[model.Etcd].IsAdopted() ||
		h.Services[model.Kubelet] != nil {
		t.Errorf("cp4 is to hold %+v", h)
	}
	if !cp4.Backends.Is(every) || !cp4.EtcdVia.Is(model.Route{Kind: model.EachDirectly, Backends: every}) ||
		!cp4.EtcdBackends.Is(model.HostSet{}) {
		t.Errorf("cp4 is to be led to %s, %s, %s", cp4.Backends, cp4.EtcdVia, cp4.EtcdBackends)
	}
	if cp1 = g.Want.Hosts["cp1"]; !cp1.Backends.Is(every.With("192.0.2.99")) || !cp1.EtcdServers().Has("cp4") {
		t.Errorf("cp1 is to be led to %s, %s", cp1.Backends, cp1.EtcdVia)
	}
	if g.Layout.Unit(model.Etcd) != "kube-etcd" {
		t.Error("the layout does not have the units' names")
	}
}
