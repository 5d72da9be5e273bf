package lab

import (
	"net/netip"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/goldentest"
)

func TestPlanHosts(t *testing.T) {
	hosts, err := planHosts(Options{Name: "x", ControlPlanes: 3, Workers: 1, Etcd: 1, LoadBalancers: 2}, 7)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, h := range hosts {
		got = append(got, h.Name+"="+h.Address.String()+"="+h.Role)
	}
	want := "cp1=10.77.7.11=control-plane cp2=10.77.7.12=control-plane cp3=10.77.7.13=control-plane w1=10.77.7.21=worker " +
		"etcd1=10.77.7.31=etcd lb1=10.77.7.41=load-balancer lb2=10.77.7.42=load-balancer"
	if strings.Join(got, " ") != want {
		t.Errorf("hosts\n%s\nwant\n%s", strings.Join(got, " "), want)
	}
	hosts, err = planHosts(Options{Name: "x", ControlPlanes: 1, Workers: 1, LoadBalancers: 1, Machines: 2}, 7)
	if err != nil || !hosts[0].Machine || !hosts[1].Machine || hosts[2].Machine {
		t.Errorf("a control plane and a worker are to be machines: %v, %+v", err, hosts)
	}
	for _, o := range []Options{{Name: "none"}, {Name: "many", Workers: 10}, {Name: "negative", ControlPlanes: -1},
		{Name: "fewer", Workers: 1, LoadBalancers: 1, Machines: 2}, {Name: "less than none", Workers: 1, Machines: -1}} {
		if _, err := planHosts(o, 1); err == nil {
			t.Errorf("%s: no error", o.Name)
		}
	}
}

// Each host gets the last OS that was requested for it, and each OS has a distinct image recipe.
func TestChooseOS(t *testing.T) {
	for _, c := range []struct {
		ask  []string
		want string // for cp1, cp2 and w1; "" if rejected
	}{
		{nil, "debian:12 debian:12 debian:12"},
		{[]string{"debian:13"}, "debian:13 debian:13 debian:13"},
		{[]string{"cp1=debian:13", "w1=debian:11"}, "debian:13 debian:12 debian:11"},
		{[]string{"debian:13", "cp2=debian:12"}, "debian:13 debian:12 debian:13"},
		{[]string{"debian:10"}, ""}, {[]string{"cp3=debian:13"}, ""}, {[]string{"cp1=trixie"}, ""},
	} {
		hosts, err := planHosts(Options{Name: "x", ControlPlanes: 2, Workers: 1, OS: c.ask}, 1)
		if (err == nil) != (c.want != "") {
			t.Errorf("%q: %v", c.ask, err)
		}
		if err == nil && hosts[0].OS+" "+hosts[1].OS+" "+hosts[2].OS != c.want {
			t.Errorf("%q: %+v", c.ask, hosts)
		}
	}
	digests := map[string]bool{}
	for release := range suites {
		digests[imageRecipe(release).digest()] = true
	}
	if len(digests) != len(suites) {
		t.Errorf("%d recipes for %d systems", len(digests), len(suites))
	}
}

func TestNamesOnTheMachine(t *testing.T) {
	hosts, err := planHosts(Options{Name: "x", ControlPlanes: 9, Workers: 9, Etcd: 9, LoadBalancers: 9}, 254)
	if err != nil {
		t.Fatal(err)
	}
	links := map[string]bool{}
	for _, h := range hosts {
		link := linkName(254, h.Name)
		if len(link) > 15 {
			t.Errorf("link %s has %d characters, the kernel takes 15", link, len(link))
		}
		if links[link] {
			t.Errorf("link %s twice", link)
		}
		links[link] = true
		if m := linkForm.FindStringSubmatch(link); m == nil || m[1] != "254" {
			t.Errorf("clean would not know link %s", link)
		}
		if m := cgroupForm.FindStringSubmatch(cgroupName(254, h.Name)); m == nil || m[1] != "254" {
			t.Errorf("clean would not know control group %s", cgroupName(254, h.Name))
		}
	}
	if m := bridgeForm.FindStringSubmatch(bridgeName(254)); m == nil || m[1] != "254" {
		t.Errorf("clean would not know bridge %s", bridgeName(254))
	}
	for _, name := range []string{"", "A", "1a", "a_b", "a/b", "..", "a-", strings.Repeat("a", 31)} {
		if checkName(name) == nil {
			t.Errorf("lab name %q: no error", name)
		}
	}
	for _, name := range []string{"a", "prod-2", strings.Repeat("a", 30)} {
		if err := checkName(name); err != nil {
			t.Error(err)
		}
	}
}

func TestChooseSubnet(t *testing.T) {
	all := map[int]bool{}
	for n := range 255 {
		all[n] = true
	}
	for _, c := range []struct {
		name  string
		labs  map[int]bool
		taken []string
		want  int
	}{
		{"first", nil, nil, 1},
		{"after other labs", map[int]bool{1: true, 3: true}, nil, 2},
		{"beside a network of the machine", nil, []string{"10.77.1.0/24", "10.77.2.64/26", "192.0.2.0/24"}, 3},
		{"a wide network", nil, []string{"10.77.0.0/17"}, 128},
		{"none left", all, nil, 0},
	} {
		var taken []netip.Prefix
		for _, p := range c.taken {
			taken = append(taken, netip.MustParsePrefix(p))
		}
		got, err := chooseSubnet(c.labs, taken)
		if got != c.want || (err == nil) != (c.want > 0) {
			t.Errorf("%s: subnet %d, %v; want %d", c.name, got, err, c.want)
		}
	}
}

func TestClusterFile(t *testing.T) {
	o := Options{Name: "demo", ControlPlanes: 3, Workers: 1, Etcd: 3, LoadBalancers: 1}
	hosts, err := planHosts(o, 5)
	if err != nil {
		t.Fatal(err)
	}
	l := &Lab{Name: "demo", Subnet: 5, Hosts: hosts, KeyFile: `/a b/de"mo.key`, Known: "/x/demo.known_hosts"}
	var c spec.Cluster
	if err := yaml.UnmarshalStrict(l.clusterFile(), &c); err != nil {
		t.Fatalf("%v in\n%s", err, l.clusterFile())
	}
	if c.Metadata.Name != "demo" || c.Spec.ControlPlaneEndpoint != "api.demo.lab:8443" || c.Spec.SSH.KeyFile != l.KeyFile ||
		c.Spec.SSH.KnownHostsFile != l.Known || c.Spec.Etcd.Topology != "external" || c.Spec.KubeletConfiguration["failCgroupV1"] != false {
		t.Errorf("read back: %+v", c)
	}
	if len(c.Spec.Hosts) != 7 { // the load balancer is not a cluster host
		t.Errorf("%d hosts", len(c.Spec.Hosts))
	}
	goldentest.Check(t, "testdata/demo.yaml", string(l.clusterFile()))

	// A lab of VMs needs no special settings, but one with any container does.
	for i := range l.Hosts {
		l.Hosts[i].Machine = l.Hosts[i].Role != RoleLoadBalancer
	}
	for _, containers := range []bool{false, true} {
		l.Hosts[1].Machine = !containers
		var c spec.Cluster
		if err := yaml.UnmarshalStrict(l.clusterFile(), &c); err != nil {
			t.Fatal(err)
		}
		if (len(c.Spec.KubeletConfiguration)+len(c.Spec.KubeProxyConfiguration) > 0) != containers {
			t.Errorf("containers among the hosts: %v, and the file is\n%s", containers, l.clusterFile())
		}
	}
}

func TestClusterFileToleratesTheMachinesSwap(t *testing.T) {
	for _, swap := range []bool{false, true} {
		l := &Lab{Name: "demo", Hosts: []Host{{Name: "cp1", Role: RoleControlPlane, Address: addressIn(0, 11)}}, swap: swap}
		if text := string(l.clusterFile()); strings.Contains(text, "\n    failSwapOn: false") != swap {
			t.Errorf("with swap %t, the file is:\n%s", swap, text)
		}
	}
}
