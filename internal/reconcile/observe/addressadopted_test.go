package observe

import (
	"crypto/x509"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/lists"
)

const etcdUnitFile = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3, flavour: kubeadm}
  controlPlaneEndpoint: api.example.com:6443
  loadBalancer: {kind: local}
  network: {cni: none}
  encryption: {provider: none}
  adopted:
    from: kubeadm
    etcdUnit: true
    hosts: [cp1, w1]
    paths: {etcdCA: /s/ca.pem, etcdCAKey: /s/ca-key.pem, etcdClient: /s/node-cp1.pem, etcdClientKey: /s/node-cp1-key.pem}
    certificates: {/s/member-cp1.pem: /s/member-cp1-key.pem}
  hosts:
    - {name: cp1, address: 192.0.2.101, roles: [control-plane]}
    - {name: w1, address: 192.0.2.1, roles: [worker]}
`

// movedUnit observes a cluster whose etcd unit on cp1 is configured for 192.0.2.1, which the worker has now.
func movedUnit(t *testing.T, text string, change func(map[model.HostID]inspect.Facts)) *Observation {
	t.Helper()
	file, _, err := spec.Parse("t", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	keys, err := pki.NewShared(pki.Options{})
	if err != nil {
		t.Fatal(err)
	}
	cert, _, err := pki.Issue(keys, pki.Cert{Issuer: pki.EtcdCA, CommonName: "m", IPs: []string{"192.0.2.1"}, Server: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	facts := map[model.HostID]inspect.Facts{}
	for _, h := range file.Spec.Hosts {
		facts[model.HostID(h.Name)] = inspect.Facts{Arch: "x86_64", Addresses: []string{h.Address}, EndpointAt: []string{"192.0.2.1"},
			Server: "https://api.example.com:6443", KubeletCert: &x509.Certificate{}, Data: h.Has(spec.RoleControlPlane)}
	}
	f := facts["cp1"]
	f.MemberID, f.Move.Flags = 7, map[string][]string{"initial-advertise-peer-urls": {"192.0.2.1"}}
	f.Files, f.EtcdServers = map[string][]byte{"/s/member-cp1.pem": cert, "/s/node-cp1.pem": cert}, []string{"https://192.0.2.1:2379"}
	f.Services = map[model.Component]service.State{model.APIServer: {Installed: true, Up: true}}
	facts["cp1"] = f
	change(facts)
	ob := &Observation{Facts: facts}
	if ob.Goal, err = goal.Build(file, observetest.Three(t).Artifacts, Traits(file, facts, nil)); err != nil {
		t.Fatal(err)
	}
	return ob
}

func TestEtcdUnitMoves(t *testing.T) {
	ob := movedUnit(t, etcdUnitFile, func(map[model.HostID]inspect.Facts) {})
	ob.Assemble(time.Now())
	cp1, g := ob.Have.Hosts["cp1"], ob.Goal
	if !cp1.Move.Gone || !cp1.Obstacle.Is("") || cp1.Components[model.APIServer].Disk.Why() != "it lists a previous address" {
		t.Errorf("%+v, %v, %+v", cp1.Move, cp1.Obstacle, cp1.Components[model.APIServer])
	}
	if uses := g.Want.Hosts["cp1"].EtcdServers(); uses != model.SetOf[model.HostID]("cp1") {
		t.Errorf("its API server is to use %s", uses)
	}
	if g.Hosts["w1"].Services[model.Balancer] != nil {
		t.Error("the worker gets quorate-lb, although the endpoint's name only has to follow the control plane node")
	}
	for path, needs := range map[string]bool{"/s/member-cp1.pem": true, "/s/node-cp1.pem": false} {
		c, _ := lists.Find(g.Hosts["cp1"].Certs, func(c pki.Cert) bool { return c.Path == path })
		if slices.Contains(c.IPs, "192.0.2.101") != needs {
			t.Errorf("%s is to have %v", path, c.IPs)
		}
	}
}

// An API server's certificate that lists all control plane nodes follows those that move.
func TestCertificateListsAMovedServer(t *testing.T) {
	text := strings.NewReplacer("192.0.2.1, roles: [worker]", "192.0.2.2, roles: [control-plane]", "w1", "cp2").Replace(etcdUnitFile)
	ob := movedUnit(t, text, func(all map[model.HostID]inspect.Facts) {
		f := all["cp2"]
		f.Files = map[string][]byte{"/etc/kubernetes/pki/apiserver.crt": all["cp1"].Files["/s/member-cp1.pem"]}
		all["cp2"] = f
	})
	c, _ := lists.Find(ob.Goal.Hosts["cp2"].Certs, func(c pki.Cert) bool { return c.Name == pki.APIServer })
	if !slices.Equal(c.IPs, []string{"192.0.2.101"}) {
		t.Errorf("it is to have %v", c.IPs)
	}
}

// A member that is not named after its host must not be taken for a stranger, or the host's data would be moved aside.
func TestMemberAtAPreviousAddress(t *testing.T) {
	member := etcd.Member{ID: 7, Name: "etcd1", PeerURLs: []string{"https://192.0.2.1:2380"}}
	for name, change := range map[string]func(*inspect.Facts){
		"by its ID":      func(f *inspect.Facts) { f.Move.Flags = nil },
		"by its address": func(f *inspect.Facts) { f.MemberID = 0 },
	} {
		ob := movedUnit(t, etcdUnitFile, func(all map[model.HostID]inspect.Facts) {
			f := all["cp1"]
			change(&f)
			all["cp1"] = f
		})
		if id := ob.HostOfMember(member); id != "cp1" {
			t.Errorf("%s: the member belongs to %s", name, id)
		}
	}
	member.PeerURLs = []string{"https://192.0.2.9:2380"}
	file := movedUnit(t, etcdUnitFile, func(map[model.HostID]inspect.Facts) {}).Goal.File
	if left := (EtcdView{Agreed: true, Members: map[model.HostID]etcd.Member{"cp1": member}}).Orphans(file); len(left) > 0 {
		t.Errorf("%v count as removed", left)
	}
}

func TestAdoptedMoveIsRefused(t *testing.T) {
	for says, c := range map[string]struct {
		edit []string
		host model.HostID
		gone bool
	}{
		"no longer has the previous address": {nil, "cp1", false},
		"the previous address of cp1":        {[]string{"[worker]", "[control-plane]"}, "w1", true},
	} {
		g := movedUnit(t, strings.NewReplacer(c.edit...).Replace(etcdUnitFile), func(map[model.HostID]inspect.Facts) {}).Goal
		if got := g.NoMove(g.Hosts[c.host], c.gone); !strings.Contains(got, says) {
			t.Errorf("nothing about %q in %q", says, got)
		}
	}
}
