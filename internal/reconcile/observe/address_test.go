package observe

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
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

// configuredFor returns the facts about a control plane node that quorate set up with one address, and that now has others.
func configuredFor(name, address string, has ...string) inspect.Facts {
	return inspect.Facts{Arch: "x86_64", Marker: "prod", MemberName: name, Data: true, MemberID: uint64(name[2]), Addresses: has,
		Links: map[string]string{"/opt/quorate/bin/kubelet": "x"},
		Move:  inspect.Move{Flags: map[string][]string{"node-ip": {address}, "listen-peer-urls": {address}}}}
}

// threeAt returns an observation of three members without quorum, after change has modified it.
func threeAt(t *testing.T, change func(*Observation)) *Observation {
	t.Helper()
	o := observetest.Three(t)
	ob := &Observation{Facts: map[model.HostID]inspect.Facts{}, Etcd: EtcdView{Members: map[model.HostID]etcd.Member{}},
		Goal: &goal.Goal{File: o.File}}
	for _, h := range o.File.Spec.Hosts {
		ob.Facts[model.HostID(h.Name)] = configuredFor(h.Name, h.Address, h.Address)
	}
	change(ob)
	var err error
	if ob.Goal, err = goal.Build(o.File, o.Artifacts, Traits(o.File, ob.Facts, nil)); err != nil {
		t.Fatal(err)
	}
	return ob
}

func TestMoveIsDetected(t *testing.T) {
	const old, now = "192.0.2.77", "192.0.2.1"
	from := model.SetOf(old)
	listedAt := func(o *Observation, address string) {
		o.Etcd.Agreed, o.Etcd.Members["cp1"] = true, etcd.Member{ID: '1', Name: "cp1", PeerURLs: []string{"https://" + address + ":2380"}}
	}
	recorded := configuredFor("cp1", now, now)
	recorded.Move.Recorded, recorded.Move.BegunFor = []string{now, old}, now
	reverted := configuredFor("cp1", old, now)
	reverted.Move.Recorded, reverted.Move.BegunFor = []string{old, now}, old
	finished, released := recorded, recorded
	finished.Addresses, finished.Move.Finished, released.Move.Finished = []string{now, old}, true, true
	adopted := configuredFor("cp1", now, now, old)
	adopted.Links, adopted.Move.Flags["node-ip"] = nil, []string{old}
	for name, c := range map[string]struct {
		f      inspect.Facts
		listed string
		want   model.Move
	}{
		"unchanged":                    {f: configuredFor("cp1", now, now, old)},
		"an adopted kubelet elsewhere": {f: adopted},
		"without quorum":               {f: configuredFor("cp1", old, now), want: model.Move{From: from, Gone: true, OldPeerURL: true}},
		"with both addresses":          {configuredFor("cp1", old, now, old), old, model.Move{From: from, OldPeerURL: true}},
		"only in the member list":      {configuredFor("cp1", now, now), old, model.Move{From: from, Gone: true, OldPeerURL: true}},
		"only in its record":           {recorded, now, model.Move{From: from, Gone: true, Begun: true}},
		"finished with both addresses": {finished, now, model.Move{}},
		"finished, then released":      {released, now, model.Move{From: from, Gone: true, Begun: true, Finished: true}},
		"reverted halfway":             {reverted, now, model.Move{From: from, Gone: true}},
	} {
		ob := threeAt(t, func(o *Observation) {
			if o.Facts["cp1"] = c.f; c.listed != "" {
				listedAt(o, c.listed)
			}
		})
		if h := assemble(ob.Goal, ob, time.Now()).Hosts["cp1"]; h.Move != c.want || !h.Obstacle.Is("") {
			t.Errorf("%s: %+v, obstacle %v", name, h.Move, h.Obstacle)
		}
	}
}

// A previous address stays in the peer certificate during the move, and in the others only while the host has it.
func TestCertificatesOfAMove(t *testing.T) {
	const old = "192.0.2.77"
	for has, want := range map[string][]string{"": {pki.EtcdPeer}, old: {pki.APIServer, pki.EtcdPeer, pki.EtcdServer, pki.KubeletServer}} {
		ob := threeAt(t, func(o *Observation) { o.Facts["cp1"] = configuredFor("cp1", old, "192.0.2.1", has) })
		for _, name := range []string{pki.APIServer, pki.EtcdPeer, pki.EtcdServer, pki.KubeletServer} {
			c, _ := lists.Find(ob.Goal.Hosts["cp1"].Certs, func(c pki.Cert) bool { return c.Name == name })
			if slices.Contains(c.IPs, old) != slices.Contains(want, name) {
				t.Errorf("the host has %q, and %s is for %v", has, name, c.IPs)
			}
		}
	}
}

func swapped(o *Observation) {
	o.Facts["cp1"], o.Facts["cp2"] = configuredFor("cp1", "192.0.2.2", "192.0.2.1"), configuredFor("cp2", "192.0.2.1", "192.0.2.2")
}

// A member that has its interim peer URL still needs its final one.
func TestSwap(t *testing.T) {
	ob := threeAt(t, func(o *Observation) {
		swapped(o)
		o.Etcd.Agreed = true
		o.Etcd.Members["cp1"] = etcd.Member{ID: '1', Name: "cp1", PeerURLs: []string{"https://192.0.2.2:2380"}}
		o.Etcd.Members["cp2"] = etcd.Member{ID: '2', Name: "cp2", PeerURLs: []string{"https://192.0.2.2:02380"}}
	})
	c := assemble(ob.Goal, ob, time.Now())
	for _, id := range []model.HostID{"cp1", "cp2"} {
		if h := c.Hosts[id]; !h.Move.OldPeerURL || !h.Obstacle.Is("") {
			t.Errorf("%s: %+v, obstacle %v", id, h.Move, h.Obstacle)
		}
	}
}

// Load balancers have a member at its previous address until its move begins.
func TestMembersAreFollowed(t *testing.T) {
	ob := threeAt(t, func(o *Observation) {
		o.Goal.File.Spec.LoadBalancer.Kind = spec.BuiltinBalancer
		begun := configuredFor("cp1", "192.0.2.77", "192.0.2.77", "192.0.2.1")
		begun.Move.Recorded, begun.Move.BegunFor = []string{"192.0.2.1", "192.0.2.77"}, "192.0.2.1"
		o.Facts["cp1"], o.Facts["cp2"] = begun, configuredFor("cp2", "192.0.2.78", "192.0.2.78", "192.0.2.2")
	})
	config := string(ob.Goal.Hosts["cp3"].Services[model.Balancer].Files[0].Content)
	for _, backend := range []string{"192.0.2.1:2379", "192.0.2.78:2379", "192.0.2.2:6443"} {
		if !strings.Contains(config, backend) {
			t.Errorf("no %s in\n%s", backend, config)
		}
	}
	ob.Assemble(time.Now())
	for id, want := range map[model.HostID]model.HostSet{"cp1": {}, "cp2": model.SetOf(ob.Goal.IDs()...)} {
		if got := ob.Have.Hosts[id].Move.Followers; got != (model.Followers{Balancers: want}) {
			t.Errorf("%s: %+v", id, got)
		}
	}
}

func TestMoveIsRefused(t *testing.T) {
	moved := func(o *Observation) { o.Facts["cp1"] = configuredFor("cp1", "192.0.2.77", "192.0.2.1") }
	for says, change := range map[string]func(*Observation){
		"is still that of the etcd member cp2, and cp2 is joining or leaving etcd; give cp1 an address that no member": func(o *Observation) {
			swapped(o)
			o.Etcd.Learners = map[model.HostID]bool{"cp2": true}
		},
		"is still that of the etcd member cp2, and cp2 could not be queried": func(o *Observation) {
			swapped(o)
			o.Facts["cp2"] = inspect.Facts{Err: errors.New("no route to host")}
			o.Etcd.Members["cp2"] = etcd.Member{ID: '2', Name: "cp2", PeerURLs: []string{"https://192.0.2.1:2380"}}
		},
		"the machine at 192.0.2.1 is cp2, not cp1": func(o *Observation) { o.Facts["cp1"] = configuredFor("cp2", "192.0.2.2", "192.0.2.1") },
		"one of the two is a clone": func(o *Observation) {
			moved(o)
			o.MoveChecks = map[model.HostID]MoveCheck{"cp1": {Clone: "192.0.2.77"}}
		},
		"to 192.0.2.1 yet, because quorate could not query its routes": func(o *Observation) {
			moved(o)
			o.MoveChecks = map[model.HostID]MoveCheck{"cp1": {Err: errors.New("its routes")}}
		},
		"so this is a different machine; restore 192.0.2.9 in the file": func(o *Observation) {
			moved(o)
			o.Etcd.Members["cp1"] = etcd.Member{ID: 9, Name: "cp1", PeerURLs: []string{"https://192.0.2.9:2380"}}
		},
		"would still reach the etcd member at 192.0.2.2 from its previous address 192.0.2.77": func(o *Observation) {
			o.Facts["cp1"] = configuredFor("cp1", "192.0.2.77", "192.0.2.77", "192.0.2.1")
			o.MoveChecks = map[model.HostID]MoveCheck{"cp1": {OldSource: "192.0.2.2"}}
		},
		"spec.controlPlaneEndpoint still has its previous address 192.0.2.77": func(o *Observation) {
			moved(o)
			o.Goal.File.Spec.ControlPlaneEndpoint = "192.0.2.77:8443"
		},
	} {
		ob := threeAt(t, change)
		if got := obstacle(ob.Goal, ob, "cp1", ob.Facts["cp1"]); !strings.Contains(got, says) {
			t.Errorf("nothing about %q in %q", says, got)
		}
	}
}

// The address of a removed host may belong to another machine by now, which must not be cleaned up in its place.
func TestAddressOfARemovedHost(t *testing.T) {
	node := func(name string) inspect.Facts {
		return inspect.Facts{Server: "https://api:6443", KubeletCert: &x509.Certificate{Subject: pkix.Name{CommonName: "system:node:" + name}}}
	}
	member := configuredFor("cp2", "192.0.2.9", "192.0.2.9")
	member.Links = map[string]string{"/opt/quorate/bin/etcd": "x"}
	for name, f := range map[string]inspect.Facts{"cp1": configuredFor("cp1", "192.0.2.9", "192.0.2.9"), "a dedicated etcd host": member,
		"x": node("x"), "old": node("old")} {
		ob := threeAt(t, func(o *Observation) {
			o.Facts["old"], o.API.Departed = f, []kubeapi.Departed{{Name: "old", Address: "192.0.2.9"}}
		})
		if h := assemble(ob.Goal, ob, time.Now()).Hosts["old"]; h.Up() != (name == "old") {
			t.Errorf("with %s at its address: %v", name, h.Reached)
		}
	}
}

// A dedicated load balancer host stores no name. It is recognized by the file, or because the removed host had another role.
func TestBalancerAtARemovedHostsAddress(t *testing.T) {
	for _, c := range []struct {
		role, listedAt, says string
		runs                 bool
	}{
		{spec.RoleWorker, "192.0.2.9", "is lb1, and is left alone", false},
		{spec.RoleLoadBalancer, "192.0.2.9", "is lb1, and is left alone", true},
		{spec.RoleWorker, "192.0.2.8", "is a load balancer host, and is left alone", true},
		{spec.RoleLoadBalancer, "192.0.2.8", "", true},
		{spec.RoleWorker, "192.0.2.8", "", false}, // its cleanup was interrupted
	} {
		ob := threeAt(t, func(o *Observation) {
			o.Goal.File.Spec.Hosts = append(o.Goal.File.Spec.Hosts, spec.Host{Name: "lb1", Address: c.listedAt,
				Roles: []string{spec.RoleLoadBalancer}})
			o.Facts["old"] = inspect.Facts{Marker: "prod", Addresses: []string{"192.0.2.9"},
				Services: map[model.Component]service.State{model.Balancer: {Installed: true, Up: c.runs}}}
			o.API.Departed = []kubeapi.Departed{{Name: "old", Address: "192.0.2.9", Roles: []string{c.role}}}
		})
		if h := assemble(ob.Goal, ob, time.Now()).Hosts["old"]; h.Up() != (c.says == "") || !strings.Contains(h.Reached.Why(), c.says) {
			t.Errorf("%+v: %v, %s", c, h.Reached, h.Reached.Why())
		}
	}
}

// A worker that takes the address of a removed member does not become that member, or it would be cleaned up for having lost its role.
func TestWorkerAtAMembersAddress(t *testing.T) {
	ob := threeAt(t, func(o *Observation) {
		o.Goal.File.Spec.Hosts = append(o.Goal.File.Spec.Hosts, spec.Host{Name: "w1", Address: "192.0.2.9", InternalAddress: "192.0.2.9",
			Roles: []string{spec.RoleWorker}})
		o.Facts["w1"] = inspect.Facts{Marker: "prod", MemberName: "w1", Addresses: []string{"192.0.2.9"}}
	})
	if id := ob.HostOfMember(etcd.Member{ID: 4, Name: "cp4", PeerURLs: []string{"https://192.0.2.9:2380"}}); id != "cp4" {
		t.Errorf("the member belongs to %s", id)
	}
}

// The routes to a node's previous address do not give its pod CIDR to an etcd host that has taken the address.
func TestEtcdHostAtANodesAddress(t *testing.T) {
	file := observetest.Three(t).File
	file.Spec.Hosts = append(file.Spec.Hosts, spec.Host{Name: "etcd1", Address: "192.0.2.9", Roles: []string{spec.RoleEtcd}})
	facts := map[model.HostID]inspect.Facts{"cp1": {Routes: "route replace 10.244.1.0/24 via 192.0.2.9 proto 117\n"}}
	if cidr := Traits(file, facts, nil)["etcd1"].PodCIDR; cidr != "" {
		t.Error(cidr)
	}
}

func TestSecondManifestBlocks(t *testing.T) {
	o := observetest.Three(t)
	o.File.Spec.Kubernetes.Flavour = "kubeadm"
	g, err := goal.Build(o.File, o.Artifacts, nil)
	if err != nil {
		t.Fatal(err)
	}
	f := inspect.Facts{Arch: "x86_64", Marker: "prod", Addresses: []string{"192.0.2.1"}}
	f.Overrides[model.Scheduler].Manifests = []string{"/etc/kubernetes/manifests/kube-scheduler.orig"}
	if got := obstacle(g, &Observation{}, "cp1", f); !strings.Contains(got, "kube-scheduler.orig is a second manifest") {
		t.Errorf("%q", got)
	}
}

// A host may move while another's move is unfinished. Its redirect then has a source address that it has lost, and must be added again.
func TestRedirectFromALostAddress(t *testing.T) {
	const listing = "\t\tct original ip daddr 10.0.0.1 tcp dport 2380 snat to 10.0.0.2\n\t}\n"
	for address, works := range map[string]bool{"10.0.0.2": true, "10.0.0.42": false} {
		f := inspect.Facts{Addresses: []string{address}}
		f.Move.Redirect = model.Redirect{Added: true, Rules: model.SetOf("10.0.0.1=10.0.0.41")}
		f.Move.RedirectSource = etcd.RedirectSource(listing)
		var h model.Host
		new(Observation).moving(&h, &goal.Goal{}, "cp2", f)
		if !h.Redirect.Added || h.Redirect.Rules.IsEmpty() == works {
			t.Errorf("at %s: %+v", address, h.Redirect)
		}
	}
}
