package observe

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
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
    hosts: [cp1, cp2, cp3]
    units: {etcd: kube-etcd}
    runs: {etcd: [cp1, cp2, cp3], kube-apiserver: [cp1, cp2, cp3], front-door: [cp1, cp2, cp3]}
    addresses: {cp1: 10.0.0.11, cp2: 10.0.0.12, cp3: 10.0.0.13}
  hosts:
    - {name: cp1, address: 10.0.0.11, roles: [control-plane]}
    - {name: cp2, address: 10.0.0.12, roles: [control-plane]}
    - {name: cp3, address: 10.0.0.13, roles: [control-plane]}
`

// On a worker, the API servers' port on loopback belongs to its nginx.
func TestWorkerWithNginxOnTheAPIPort(t *testing.T) {
	text := strings.NewReplacer(":8443", ":6443", "hosts: [cp1,", "hosts: [w1, cp1,", "front-door: [cp1, cp2, cp3]",
		"front-door: [w1], kubelet: [w1]").Replace(handmadeFile) + "    - {name: w1, address: 10.0.0.21, roles: [worker]}\n"
	file, _, err := spec.Parse("t", []byte(text))
	testenv.Check(t, err)
	g, err := goal.Build(file, observetest.Three(t).Artifacts, nil)
	testenv.Check(t, err)
	f := inspect.Facts{Server: "https://127.0.0.1:6443", Services: map[model.Component]service.State{model.Nginx: {Installed: true, Up: true}}}
	if got := (&Observation{Goal: g}).apiRoute(g, "w1", f); !got.Is(model.Route{Kind: model.LocalBalancer}) {
		t.Errorf("its route is %v", got)
	}
}

// A hand-written configuration is as desired until it lists a removed host, even an unreachable one.
func TestHandmade(t *testing.T) {
	unit := testenv.ReadFile(t, filepath.Join("..", "..", "ops", "adopt", "units", "testdata", "kube-etcd.service"))
	ob := observetest.Three(t)
	look := func(text string) model.Host {
		file, _, err := spec.Parse("t", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		g, err := goal.Build(file, ob.Artifacts, nil)
		if err != nil {
			t.Fatal(err)
		}
		up := service.State{Installed: true, Up: true}
		f := inspect.Facts{Addresses: []string{"10.0.0.11"}, Data: true,
			EtcdServers: []string{"https://10.0.0.11:2379", "https://10.0.0.13:2379"},
			Backends:    inspect.Backends("server 10.0.0.11:6443;\n server 10.0.0.12:6443 down;\n\tserver 10.0.0.13:6443 weight=5;\n", "6443"),
			Files:       map[string][]byte{"/u": unit},
			Services:    map[model.Component]service.State{model.Etcd: up, model.APIServer: up, model.Nginx: up}}
		f.EtcdFlags = f.UnitFlags(map[string]string{"unit kube-etcd.service": "FragmentPath=/u\n"}, g.Layout)
		if !slices.Equal(f.InitialPeers(), []string{"https://10.0.0.11:2380", "https://10.0.0.12:2380", "https://10.0.0.13:2380"}) {
			t.Errorf("--initial-cluster is read as %q", f.InitialPeers())
		}
		o := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"cp1": f, "cp2": {}, "cp3": {Err: os.ErrDeadlineExceeded}}}
		// These members are named after their addresses, and are identified even before their hosts are observed.
		none := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{}}
		if id := none.HostOfMember(etcd.Member{Name: "10.0.0.13", PeerURLs: []string{"https://10.0.0.13:2380"}}); id != "cp3" {
			t.Errorf("the member of cp3 is taken for that of %s", id)
		}
		if id := none.HostOfMember(etcd.Member{Name: "cp2", PeerURLs: []string{"https://10.0.0.13:2380"}}); id != "cp3" {
			t.Errorf("the member on cp3, which is named cp2, is taken for that of %s", id)
		}
		h := model.Host{Roles: g.Want.Hosts["cp1"].Roles, Origin: model.FoundUnits}
		for _, v := range []model.Component{model.Etcd, model.APIServer, model.Nginx} {
			h.Components[v] = componentState(g.Hosts["cp1"].Services[v], v, f)
		}
		o.noteRoutes(&h, g, "cp1", f)
		noteAdoption(&h, g, f)
		if !h.Backends.Is(model.SetOf[model.HostID]("cp1", "cp3")) || !h.Etcd.Bootstrapped.Is(true) {
			t.Errorf("its nginx leads to %s", h.Backends)
		}
		h.Reached = model.Is(true)
		c := model.New("t")
		c.Put("cp1", h)
		g.KeepObserved(c)
		o.markOutdatedLists(&c, g)
		return c.Hosts["cp1"]
	}
	gone := strings.Replace(handmadeFile, "    - {name: cp3, address: 10.0.0.13, roles: [control-plane]}\n", "", 1)
	more := handmadeFile + "    - {name: cp4, address: 10.0.0.14, roles: [control-plane]}\n"
	for _, v := range []model.Component{model.Etcd, model.APIServer, model.Nginx} {
		is, leaves, joins := look(handmadeFile).Components[v], look(gone).Components[v], look(more).Components[v]
		if !is.Disk.Is(service.AsFound) || !is.Running.Is(service.AsFound) {
			t.Errorf("%s: %s, %s", v, is.Disk, is.Running)
		}
		if leaves.Disk.Is(service.AsFound) || leaves.Running.Is(service.AsFound) != (v == model.Etcd) {
			t.Errorf("%s, while cp3 leaves: %s, %s", v, leaves.Disk, leaves.Running)
		}
		if joins.Disk.Why() != "it is missing hosts that are joining" || joins.Running.Is(service.AsFound) != (v == model.Etcd) {
			t.Errorf("%s, while cp4 joins: %s, %s", v, joins.Disk, joins.Running)
		}
	}
}
