package goal

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
)

// convertFile gives an adopted cluster with a single control plane node an endpoint, and a second control plane node.
const convertFile = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3, flavour: kubeadm}
  controlPlaneEndpoint: api.t.example.com:8443
  loadBalancer: {kind: nginx}
  certSANs: [k8s.example.com]
  network: {cni: none}
  encryption: {provider: none}
  addons: {ownDNS: true}
  adopted: {from: kubeadm, hosts: [cp1, w1]}
  hosts:
    - {name: cp1, address: 192.0.2.11, roles: [control-plane]}
    - {name: cp2, address: 192.0.2.12, roles: [control-plane]}
    - {name: w1, address: 192.0.2.21, roles: [worker]}
`

// loneKubeadm is loneFile in the kubeadm flavour.
var loneKubeadm = strings.Replace(loneFile, "v1.36.3}", "v1.36.3, flavour: kubeadm}", 1)

// Adopted hosts get only what the endpoint needs. A new host gets everything, except what the adopted cluster does differently.
func TestAdoptedClusterGetsAnEndpoint(t *testing.T) {
	shared, err := pki.NewShared(pki.Options{KeyAlgorithm: pki.ECDSAP256, CADays: 10})
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for _, c := range build(t, loneKubeadm, nil).Hosts["cp1"].Certs {
		cert, key := pkitest.Issue(t, shared, c, time.Now())
		both, err := c.Files("t", shared, cert, key)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range both {
			files[f.Path] = f.Content
		}
		if c.Conf != "" { // as the probe prints a kubeconfig
			files[c.Path] = append(cert, []byte("# server "+c.Conf+"\n")...)
		}
	}
	g := build(t, convertFile, map[model.HostID]HostTraits{"cp1": {Certs: files}})
	cp1, w1, cp2 := g.Want.Hosts["cp1"], g.Want.Hosts["w1"], g.Want.Hosts["cp2"]
	if !cp1.AdminServer.Is("https://api.t.example.com:8443") || !cp2.AdminServer.Is("https://api.t.example.com:8443") {
		t.Errorf("admin.conf is to lead to %s and %s", cp1.AdminServer, cp2.AdminServer)
	}
	if !w1.Via.Is(model.Route{Kind: model.LocalBalancer}) || !cp1.ProxyServer.Is("127.0.0.1:8443") {
		t.Errorf("the worker is to go by %s, kube-proxy by %s", w1.Via, cp1.ProxyServer)
	}
	if w1.Components[model.Nginx].Disk.Or("") == "" || !w1.Components[model.Kubelet].Disk.Is(service.AsFound) ||
		!cp1.Binaries.Is(service.AsFound) {
		t.Error("a host that was found gets other things than a front door")
	}
	for _, name := range []string{"kube-proxy", "kubeadm"} {
		if !g.Want.Addons[name].Is(model.Installed{Digest: service.AsFound, Valid: true}) {
			t.Errorf("%s: %s", name, g.Want.Addons[name])
		}
	}
}

// With an external load balancer, no host gets one of quorate's, the endpoint's name is not managed, and a new host keeps its observed
// route.
func TestExternalBalancer(t *testing.T) {
	text := strings.NewReplacer("{kind: nginx}", "{kind: external}", ":8443", ":6443").Replace(convertFile)
	g := build(t, text, nil)
	for id, h := range g.Hosts {
		if h.Services[model.Nginx] != nil || strings.Contains(h.System.HostsBlock, "api.t.example.com") {
			t.Errorf("%s: a front door of quorate's, or its name, is wanted", id)
		}
	}
	seen := g.Want.Clone()
	fixed := model.Route{Kind: model.FixedServer, Backends: model.SetOf(model.HostID("cp1"))}
	seen.Edit("w1", func(h *model.Host) { h.Via = model.Is(fixed) })
	seen.Edit("cp2", func(h *model.Host) { h.Via = model.Is(model.Route{}) })
	if g.KeepObserved(seen); !g.Want.Hosts["w1"].Via.Is(fixed) || !g.Want.Hosts["cp2"].Via.Is(model.Route{Kind: model.OwnServer}) {
		t.Errorf("w1 is to go by %s, cp2 by %s", g.Want.Hosts["w1"].Via, g.Want.Hosts["cp2"].Via)
	}
	for _, f := range g.Hosts["cp2"].Services[model.Kubelet].Rendered() {
		if strings.Contains(string(f.Content), "--tls-cert-file") {
			t.Error("the kubelet of a host that joins is given a certificate that nobody issues there")
		}
	}
}

// quorate does not have the CA key of an unmanaged etcd.
func TestNoCertificateFromUnmanagedEtcd(t *testing.T) {
	text := strings.Replace(convertFile, "hosts: [cp1, w1]}", "hosts: [cp1, w1, e1]}\n  etcd: {topology: external}", 1) +
		"    - {name: e1, address: 192.0.2.31, roles: [etcd]}\n"
	for id, h := range build(t, text, nil).Hosts {
		for _, c := range h.Certs {
			if c.Issuer == pki.EtcdCA {
				t.Errorf("%s on %s would be issued by etcd's CA", c.Name, id)
			}
		}
	}
}

func TestKubeletRootAppliesOnlyToNewNodes(t *testing.T) {
	for _, tc := range []struct{ file, seen, want string }{
		{"", "", ""}, {"/data", "", "/data"}, {"/data", "/data", "/data"},
		{"/data", "/var/lib/kubelet", ""}, {"/data", "/old", "/old"}, {"", "/old", "/old"},
	} {
		file := convertFile
		if tc.file != "" {
			file = strings.Replace(file, "from: kubeadm,", "from: kubeadm, paths: {kubeletRoot: "+tc.file+"},", 1)
		}
		g, got := build(t, file, map[model.HostID]HostTraits{"cp2": {KubeletRoot: tc.seen}}), ""
		for _, f := range g.Hosts["cp2"].Services[model.Kubelet].Files {
			if _, rest, has := strings.Cut(string(f.Content), "--root-dir="); has {
				got = rest[:strings.IndexAny(rest, ` "`)]
			}
		}
		if got != tc.want {
			t.Errorf("with %q in the file and %q on the host, --root-dir is %q, want %q", tc.file, tc.seen, got, tc.want)
		}
	}
}
