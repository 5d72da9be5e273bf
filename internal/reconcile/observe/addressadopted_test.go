package observe

import (
	"cmp"
	"crypto/x509"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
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

// inTurn observes two control plane nodes with etcd units and a worker, all of which still have their previous addresses.
func inTurn(t *testing.T, change func(cp1 *inspect.Facts)) *Observation {
	text := strings.Replace(etcdUnitFile, "    - {name: w1, address: 192.0.2.1,",
		"    - {name: cp2, address: 192.0.2.102, roles: [control-plane]}\n    - {name: w1, address: 192.0.2.103,", 1)
	ob := movedUnit(t, strings.Replace(text, "[cp1, w1]", "[cp1, cp2, w1]", 1), func(all map[model.HostID]inspect.Facts) {
		cp1, cp2, w1 := all["cp1"], all["cp2"], all["w1"]
		cp1.Addresses, w1.Addresses = append(cp1.Addresses, "192.0.2.1"), append(w1.Addresses, "192.0.2.3")
		cp2.EtcdServers, cp2.EndpointAt, cp2.Services = cp1.EtcdServers, cp2.Addresses, cp1.Services
		w1.KubeletCert.Subject.CommonName, w1.EndpointAt = "system:node:w1", []string{"127.0.0.1"}
		change(&cp1)
		all["cp1"], all["cp2"], all["w1"] = cp1, cp2, w1
	})
	ob.API.Nodes = map[model.HostID]kubeapi.NodeStatus{"w1": {Address: "192.0.2.3"}}
	ob.Assemble(time.Now())
	return ob
}

// Other hosts keep a server's previous address until its move begins, and a worker changes its address only along with the servers.
func TestAdoptedHostsMoveInTurn(t *testing.T) {
	begun := inspect.Move{Recorded: []string{"192.0.2.101", "192.0.2.1"}, BegunFor: "192.0.2.101"}
	finished := begun
	finished.Finished = true
	for name, c := range map[string]struct {
		move                           *inspect.Move
		waits, outdated, workerFollows bool
	}{"waiting": {nil, true, false, true}, "begun": {&begun, false, true, true}, "finished": {&finished, false, false, false}} {
		have := inTurn(t, func(f *inspect.Facts) { f.Move = *cmp.Or(c.move, &f.Move) }).Have
		cp1, disk := have.Hosts["cp1"], have.Hosts["cp2"].Components[model.APIServer].Disk
		if !cp1.Obstacle.Is("") || cp1.Move.Waiting() != c.waits || cp1.Move.Followers.APIServers.Has("cp2") != c.waits {
			t.Errorf("%s: %+v, %v", name, cp1.Move, cp1.Obstacle)
		}
		if (disk == model.PreviousAddressListed()) != c.outdated || have.Hosts["w1"].Move.Waiting() != c.workerFollows {
			t.Errorf("%s: cp2's API server: %q; w1: %+v", name, disk, have.Hosts["w1"].Move)
		}
	}
}

func TestEtcdOnAnotherNetworkStays(t *testing.T) {
	have := inTurn(t, func(f *inspect.Facts) { f.Move.Flags["advertise-address"] = []string{"192.0.2.101"} }).Have
	if got := have.Hosts["cp1"].Obstacle.Or(""); !strings.Contains(got, "only its etcd member uses the previous address") {
		t.Errorf("%q", got)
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
