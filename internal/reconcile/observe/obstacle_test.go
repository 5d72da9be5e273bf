package observe

import (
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
)

// Differences between a machine and its entry in the file are obstacles.
func TestObstacle(t *testing.T) {
	o := observetest.Three(t)
	g := o.Goal(t)
	set := inspect.Facts{Arch: "x86_64", Marker: "prod", MemberName: "cp2", Data: true, Addresses: []string{"192.0.2.2"}, MachineID: "2"}
	bare := inspect.Facts{Arch: "x86_64", Addresses: []string{"192.0.2.2"}, MachineID: "2"}
	for name, at := range map[string]struct {
		of     inspect.Facts
		change func(*inspect.Facts, *Observation)
		says   []string // empty if there is no obstacle
	}{
		"as it was set up":      {of: set},
		"bare":                  {of: bare},
		"its clock is ahead":    {set, func(f *inspect.Facts, _ *Observation) { f.Offset = 95 * time.Second }, []string{"clock", "1m35s"}},
		"its clock is behind":   {bare, func(f *inspect.Facts, _ *Observation) { f.Offset = -31 * time.Second }, []string{"clock", "-31s"}},
		"its clock is good":     {bare, func(f *inspect.Facts, _ *Observation) { f.Offset = -29 * time.Second }, nil},
		"etcd's data has moved": {set, func(f *inspect.Facts, _ *Observation) { f.DataElsewhere = true }, []string{"paths.etcdData"}},
		"another cluster's":     {set, func(f *inspect.Facts, _ *Observation) { f.Marker = "test" }, []string{`"test"`, "quorate reset"}},
		"set up as another": {set, func(f *inspect.Facts, _ *Observation) { f.MemberName = "cp9" },
			[]string{"set up as cp9", "the name cp9", "add it as cp2"}},
		"lost its address": {set, func(f *inspect.Facts, _ *Observation) { f.Addresses = []string{"192.0.2.77"} },
			[]string{"192.0.2.2", "192.0.2.77", "give its new address in the file"}},
		"never had the address": {bare, func(f *inspect.Facts, _ *Observation) { f.Addresses = []string{"192.0.2.77"} },
			[]string{"correct internalAddress"}},
		"moved with its data": {set, func(_ *inspect.Facts, o *Observation) {
			o.Etcd.Members["cp2"] = etcd.Member{Name: "cp2", PeerURLs: []string{"https://192.0.2.77:2380"}}
		}, nil},
		"listed by name": {set, func(_ *inspect.Facts, o *Observation) {
			o.Etcd.Members["cp2"] = etcd.Member{Name: "cp2", PeerURLs: []string{"https://cp2.example:2380"}}
		}, []string{"cp2.example", "etcdctl member update"}},
		"joins peers without TLS": {bare, func(_ *inspect.Facts, o *Observation) {
			o.Etcd.Members["cp1"] = etcd.Member{Name: "cp1", PeerURLs: []string{"http://192.0.2.1:2380"}}
		}, []string{"member on cp1 has a peer URL without TLS"}},
		"has peers without TLS": {set, func(_ *inspect.Facts, o *Observation) {
			o.Etcd.Members["cp1"] = etcd.Member{Name: "cp1", PeerURLs: []string{"http://192.0.2.1:2380"}}
		}, nil},
		"new under the name and another address": {bare, func(_ *inspect.Facts, o *Observation) { o.API.Elsewhere["cp2"] = "192.0.2.77" },
			[]string{"192.0.2.77", "a different machine", "quorate forget cp2"}},
		"reached by another address": {set, func(_ *inspect.Facts, o *Observation) { o.API.Elsewhere["cp2"] = "cp2.example" }, nil},
		"the machine of another": {bare, func(_ *inspect.Facts, o *Observation) { o.Facts["cp1"] = inspect.Facts{MachineID: "2"} },
			[]string{"machine-id as cp1"}},
		"the machine of one that left": {bare, func(_ *inspect.Facts, o *Observation) { o.Facts["old"] = inspect.Facts{MachineID: "2"} },
			[]string{"machine-id as old"}},
		"somebody's data where none should be": {bare, func(f *inspect.Facts, _ *Observation) { f.Data = true }, []string{"/var/lib/etcd"}},
	} {
		f := at.of
		ob := &Observation{Facts: map[model.HostID]inspect.Facts{"cp3": {EtcdHealth: true}},
			Etcd: EtcdView{Members: map[model.HostID]etcd.Member{}},
			API:  APIView{Elsewhere: map[model.HostID]string{}}}
		if at.change != nil {
			at.change(&f, ob)
		}
		ob.Facts["cp2"] = f
		got := obstacle(g, ob, "cp2", f)
		if got != "" && len(at.says) == 0 {
			t.Errorf("%s: %s", name, got)
		}
		for _, s := range at.says {
			if !strings.Contains(got, s) {
				t.Errorf("%s: nothing about %q in %q", name, s, got)
			}
		}
	}
}

// An adopted worker is promoted in place if the API knows it as a worker. A control plane node that has lost something is repaired, but
// not one that has lost everything.
func TestFoundWorkerBecomesControlPlane(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	g.Hosts["cp2"].Origin = model.FoundPods
	for name, change := range map[string]func(*inspect.Facts){
		"":                     func(*inspect.Facts) {},
		"its certificate":      func(f *inspect.Facts) { f.Files[g.Layout.PKI.Leaf(pki.APIServer).Cert] = []byte("x") },
		"the CA's key":         func(f *inspect.Facts) { f.Files[g.Layout.PKI.CA.Key] = []byte("x") },
		"data of etcd":         func(f *inspect.Facts) { f.Data = true },
		"a running API server": func(f *inspect.Facts) { f.Services = map[model.Component]service.State{model.APIServer: {Up: true}} },
	} {
		f := inspect.Facts{Arch: "x86_64", Addresses: []string{"192.0.2.2"}, Files: map[string][]byte{}}
		change(&f)
		got := obstacle(g, &Observation{Facts: map[model.HostID]inspect.Facts{"cp2": f}}, "cp2", f)
		if refused := strings.Contains(got, "has no trace of a control plane"); refused != (name == "") {
			t.Errorf("with %q: %q", name, got)
		}
	}
	f := inspect.Facts{Arch: "x86_64", Addresses: []string{"192.0.2.2"}}
	for label, refused := range map[string]bool{"example.com/rack": false, kubeapi.ControlPlaneLabel: true} {
		api := APIView{Nodes: map[model.HostID]kubeapi.NodeStatus{"cp2": {Labels: map[string]string{label: ""}}}}
		if got := obstacle(g, &Observation{Facts: map[model.HostID]inspect.Facts{"cp2": f}, API: api}, "cp2", f); (got != "") != refused {
			t.Errorf("a node with the label %s: %q", label, got)
		}
	}
	ob := &Observation{Facts: map[model.HostID]inspect.Facts{"cp2": f, "cp1": {Files: map[string][]byte{g.Layout.PKI.CA.Key: []byte("x")}}},
		API: APIView{Err: errors.New("none answers")}}
	left := leftOut(g, ob, "cp2", f)
	if firm := obstacle(g, ob, "cp2", f); firm != "" || !strings.Contains(left.What, "no API server responds") {
		t.Errorf("while no API server answers: %q, left out: %q", firm, left)
	}
}

// A machine that is in the file under another name does not count as removed, and a changed address is reported.
func TestCompare(t *testing.T) {
	o := observetest.Three(t)
	gone, elsewhere := compare([]kubeapi.Departed{{Name: "old", Address: "192.0.2.9"}, {Name: "cp1", Address: "192.0.2.1"},
		{Name: "renamed", Address: "192.0.2.2"},
		{Name: "cp3", Address: "192.0.2.8"}, {Name: "old", Address: "192.0.2.9"}}, o.File)
	if len(gone) != 1 || gone[0].Name != "old" {
		t.Errorf("gone are %v", gone)
	}
	if len(elsewhere) != 1 || elsewhere["cp3"] != "192.0.2.8" {
		t.Errorf("elsewhere are %v", elsewhere)
	}
}

// A removed host that now belongs to another cluster counts as gone.
func TestTakenByAnother(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	ob := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"old": {Marker: "test", Data: true,
		Links: map[string]string{"/opt/quorate/bin/etcd": "x"}}},
		API: APIView{Departed: []kubeapi.Departed{{Name: "old", Address: "192.0.2.9"}}}}
	if h := assemble(g, ob, time.Now()).Hosts["old"]; h.Up() || !h.Clean.Is(true) {
		t.Errorf("it is up %v, gone %v", h.Reached, h.Clean)
	}
}

// Attack: a worker copies a machine ID. That blocks neither the hosts that are set up nor the plan, and a new host is only skipped.
func TestCopiedMachineID(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	for name, at := range map[string]struct {
		cp1, cp2      inspect.Facts
		firm, leftOut bool // of cp2
	}{
		"both are set up":    {inspect.Facts{MachineID: "2", Marker: "prod"}, inspect.Facts{MachineID: "2", Marker: "prod"}, false, false},
		"the other is new":   {inspect.Facts{MachineID: "2"}, inspect.Facts{MachineID: "2", Marker: "prod"}, false, false},
		"it is new":          {inspect.Facts{MachineID: "2", Marker: "prod"}, inspect.Facts{MachineID: "2"}, false, true},
		"both are new":       {inspect.Facts{MachineID: "2"}, inspect.Facts{MachineID: "2"}, true, false},
		"they are not alike": {inspect.Facts{MachineID: "1", Marker: "prod"}, inspect.Facts{MachineID: "2"}, false, false},
	} {
		at.cp2.Arch, at.cp2.Addresses = "x86_64", []string{"192.0.2.2"}
		ob := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"cp1": at.cp1, "cp2": at.cp2}}
		firm, left := obstacle(g, ob, "cp2", at.cp2), leftOut(g, ob, "cp2", at.cp2).Error()
		if (firm != "") != at.firm || (left != "") != at.leftOut || !strings.Contains(firm+left+"cp1", "cp1") {
			t.Errorf("%s: obstacle %q, left out %q", name, firm, left)
		}
	}
}

// Sooner or later, someone gets root on a worker. Whatever it reports, it is only skipped, and no other host waits for it.
func TestWorkerIsNoObstacle(t *testing.T) {
	o := observetest.Three(t)
	o.File.Spec.Hosts = append(o.File.Spec.Hosts, spec.Host{Name: "w1", Address: "192.0.2.9", InternalAddress: "192.0.2.9",
		Roles: []string{spec.RoleWorker}})
	g := o.Goal(t)
	for name, f := range map[string]inspect.Facts{
		"another cluster's mark":    {Marker: "test"},
		"another's name":            {Marker: "prod", MemberName: "cp1"},
		"foreign components":        {Foreign: []string{"/etc/rancher"}},
		"a clock that is off":       {Offset: time.Hour},
		"another processor":         {Arch: "vax"},
		"does not have the address": {Addresses: []string{"192.0.2.77"}},
	} {
		for _, id := range []model.HostID{"w1", "cp2"} {
			if f.Arch == "" {
				f.Arch = "x86_64"
			}
			ob := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{id: f}}
			h := assemble(g, ob, time.Now()).Hosts[id]
			if what := h.Obstacle.Or("?"); (what == "") != (id == "w1") || (h.LeftOut == "") != (id == "cp2") {
				t.Errorf("%s: %s has the obstacle %q and is left out for %q", name, id, what, h.LeftOut)
			}
		}
	}
}

// A new worker whose name sorts first does not block a new control plane node with the same machine ID.
func TestNewWorkerCopiesMachineID(t *testing.T) {
	o := observetest.Three(t)
	o.File.Spec.Hosts = append(o.File.Spec.Hosts, spec.Host{Name: "a-worker", Address: "192.0.2.9", InternalAddress: "192.0.2.9",
		Roles: []string{spec.RoleWorker}})
	g := o.Goal(t)
	ob := &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{
		"cp1":      {MachineID: "2", Arch: "x86_64", Addresses: []string{"192.0.2.1"}},
		"a-worker": {MachineID: "2", Arch: "x86_64", Addresses: []string{"192.0.2.9"}}}}
	c := assemble(g, ob, time.Now())
	if h := c.Hosts["cp1"]; !h.Obstacle.Is("") || h.LeftOut != "" {
		t.Errorf("cp1: %v, %q", h.Obstacle, h.LeftOut)
	}
	if h := c.Hosts["a-worker"]; !strings.Contains(h.LeftOut, "machine-id as cp1") {
		t.Errorf("the worker is left out for %q", h.LeftOut)
	}
}

// Hosts that are set up are never skipped for sharing a machine ID, but it is reported, since one may be a clone.
func TestTwins(t *testing.T) {
	ob := &Observation{Facts: map[model.HostID]inspect.Facts{"cp1": {Marker: "prod", MachineID: "2"}, "cp2": {Marker: "prod", MachineID: "1"},
		"w1": {Marker: "prod", MachineID: "2"}, "w2": {MachineID: "2"}, "w3": {Marker: "prod"}, "w4": {Marker: "prod"},
		"w5": {Marker: "prod", MachineID: "1", Err: errors.New("gone")}}}
	if got := ob.SameMachines(); len(got) != 1 || !slices.Equal(got[0], []model.HostID{"cp1", "w1"}) {
		t.Errorf("twins are %v", got)
	}
}

// Attack: a worker that never joins leaves no node for the second CoreDNS pod, to delay the apply by nine minutes.
func TestAddonsWaitForNodesThatAreThere(t *testing.T) {
	v := &APIView{Nodes: map[model.HostID]kubeapi.NodeStatus{}}
	for n, want := range []int{1, 1, 2, 2} {
		if got := v.Possible(2); got != want {
			t.Errorf("with %d nodes %d pods, want %d", n, got, want)
		}
		v.Nodes[model.HostID(rune('a'+n))] = kubeapi.NodeStatus{Ready: true}
		v.Nodes[model.HostID(rune('A'+n))] = kubeapi.NodeStatus{Ready: n > 1, Unschedulable: true}
		v.Nodes[model.HostID(rune('0'+n))] = kubeapi.NodeStatus{}
	}
}

// A pod that restarted during the probe is not a port conflict, but any other process is.
func TestPortOfARestartedPod(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	h := &goal.Host{}
	h.Services[model.ControllerManager] = &service.Service{Kind: service.StaticPods{}}
	port := g.Layout.Ports(model.ControllerManager)[0]
	f := inspect.Facts{Listeners: []inspect.Listener{{Port: port, Process: "kube-controller", PID: 9161, Unit: inspect.PodsGroup}}}
	if why := portConflicts(g, h, f); len(why) > 0 {
		t.Error(why)
	}
	f.Listeners[0].Unit = ""
	if why := portConflicts(g, h, f); len(why) != 1 || !strings.Contains(why[0].What, "in use by kube-controller (pid 9161)") {
		t.Errorf("somebody else's process: %q", why)
	}
}

// All obstacles are reported at once, so that the operator need not discover them one by one.
func TestAllObstaclesAtOnce(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	f := inspect.Facts{Arch: "vax", Offset: time.Hour, Swap: true, Listeners: []inspect.Listener{{Port: "6443", Process: "x", PID: 1},
		{Port: "6443", Process: "x", PID: 1}, {Port: "10250", Process: "y", PID: 2}}}
	got := obstacle(g, &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"cp1": f}}, "cp1", f)
	for _, want := range []string{"its CPU architecture is vax", "by 1h0m0s", "does not have the address", "swapoff -a", "in use by x (pid 1)",
		"in use by y (pid 2)"} {
		if strings.Count(got, want) != 1 {
			t.Errorf("%q is not named once in %s", want, got)
		}
	}
}

// Keepalived needs an interface: the one with the host's own address, or the one in the file.
func TestInterfaceOfTheVirtualIP(t *testing.T) {
	o := observetest.Three(t)
	o.File.Spec.Hosts = append(o.File.Spec.Hosts, spec.Host{Name: "lb1", Address: "192.0.2.41", InternalAddress: "192.0.2.41",
		Roles: []string{spec.RoleLoadBalancer}})
	for name, at := range map[string]struct {
		set, on string
		says    []string
	}{
		"seen": {on: "ens3"},
		"not seen": {says: []string{"192.0.2.41 is on none of the observed interfaces",
			"announce 192.0.2.100", "spec.loadBalancer.vip.interface"}},
		"loopback":      {on: "lo", says: []string{"192.0.2.41 is on lo", "spec.loadBalancer.vip.interface"}},
		"the file's":    {set: "ens4", on: "lo"},
		"the file's, 2": {set: "ens4"},
	} {
		o.File.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.HAProxyBalancer, HAProxy: &spec.HAProxy{},
			VIP: &spec.VIP{Address: "192.0.2.100/24", Interface: at.set}}
		g := o.Goal(t)
		f := inspect.Facts{Arch: "x86_64", Addresses: []string{"192.0.2.41"}, Interfaces: map[string]string{}}
		if at.on != "" {
			f.Interfaces["192.0.2.41"] = at.on
		}
		got := obstacle(g, &Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"lb1": f}}, "lb1", f)
		if (got == "") != (len(at.says) == 0) {
			t.Errorf("%s: %q", name, got)
		}
		for _, s := range at.says {
			if !strings.Contains(got, s) {
				t.Errorf("%s: nothing about %q in %q", name, s, got)
			}
		}
	}
}

func TestStaticPodsOnAJoinedNode(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	dir := g.Layout.Kubelet.Manifests
	for _, c := range []struct {
		marker, file string
		refused      bool
	}{
		{g.Want.Name, dir + "/kube-vip.yaml", false}, {"", dir + "/kube-vip.yaml", true},
		{g.Want.Name, dir + "/kube-apiserver.yaml", true}, {g.Want.Name, "/etc/k0s", true},
	} {
		why := occupied(g, &Observation{Goal: g}, "cp2", inspect.Facts{Marker: c.marker, Foreign: []string{c.file}}).Error()
		if c.refused && !strings.Contains(why, c.file) || !c.refused && why != "" {
			t.Errorf("%+v: %q", c, why)
		}
	}
}

func obstacle(g *goal.Goal, o *Observation, id model.HostID, f inspect.Facts) string {
	return describeAll(obstacles(g, o, id, f))
}
