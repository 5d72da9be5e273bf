package goal

import (
	"maps"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
)

const clusterFile = `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: api.t.example:8443
  loadBalancer: {kind: nginx}
  ssh: {user: root, keyFile: /somebody/key}
  hosts:
    - {name: cp1, address: 192.0.2.11, roles: [control-plane]}
    - {name: cp2, address: 192.0.2.12, roles: [control-plane]}
    - {name: cp3, address: 192.0.2.13, roles: [control-plane]}
    - {name: w1, address: 192.0.2.21, roles: [worker]}
`

func file(t *testing.T, text string) *spec.Cluster {
	t.Helper()
	f, _, err := spec.Parse("t.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func arts(t *testing.T) Artifacts {
	t.Helper()
	v, err := artifact.Resolve("v1.36.3", nil)
	if err != nil {
		t.Fatal(err)
	}
	a := Artifacts{Versions: v}
	for _, name := range artifact.SystemdNames() {
		a.AMD64.Binaries = append(a.AMD64.Binaries, artifact.File{Name: name, Blob: host.Blob{SHA256: host.Sum([]byte(name))}})
	}
	return a
}

func build(t *testing.T, text string, seen map[model.HostID]HostTraits) *Goal {
	t.Helper()
	g, err := Build(file(t, text), arts(t), seen)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// A different build of the same version is not a change. A different version changes every service that it applies to.
func TestVersions(t *testing.T) {
	a := arts(t)
	want := func() model.Host {
		g, err := Build(file(t, clusterFile), a, nil)
		if err != nil {
			t.Fatal(err)
		}
		return g.Want.Hosts["cp1"]
	}
	was := want()
	for i := range a.AMD64.Binaries {
		a.AMD64.Binaries[i].SHA256 = host.Sum([]byte("built elsewhere: " + a.AMD64.Binaries[i].Name))
	}
	if now := want(); now != was {
		t.Errorf("another build is a change: %s", model.Difference(was, now))
	}
	a.Versions.Etcd = "3.6.9"
	now := want()
	for v := range model.NumComponents {
		if changed := !model.Same(now.Components[v].Running, was.Components[v].Running); changed != (v == model.Etcd) {
			t.Errorf("another etcd: the stamp of %s changes: %t", v, changed)
		}
	}
	if now.Binaries == was.Binaries || now.Components[model.Etcd].Version != "3.6.9" ||
		now.Components[model.Kubelet].Version != "v1.36.3" || now.Components[model.Nginx].Version != "" {
		t.Errorf("etcd %q, kubelet %q, front door %q", now.Components[model.Etcd].Version, now.Components[model.Kubelet].Version,
			now.Components[model.Nginx].Version)
	}
}

func TestWant(t *testing.T) {
	g := build(t, clusterFile, nil)
	cp, w := g.Want.Hosts["cp2"], g.Want.Hosts["w1"]
	if !cp.Keys.Is(model.SharedKeys) || !w.Keys.Is(model.PublicKeys) {
		t.Error("CA keys belong on control planes, and nowhere else")
	}
	if all := model.SetOf[model.HostID]("cp1", "cp2", "cp3"); !cp.EtcdVia.Is(model.Route{Kind: model.EachDirectly, Backends: all}) ||
		!w.Backends.Is(all) {
		t.Errorf("asks %v, backends %v", cp.EtcdVia, w.Backends)
	}
	if w.Components[model.Etcd].Disk.Known() || w.Components[model.APIServer].Disk.Known() || !w.Components[model.Kubelet].Disk.Known() {
		t.Error("a worker runs a kubelet and no part of the control plane")
	}
	if text := string(g.Applied()); strings.Contains(text, "/somebody") || strings.Contains(text, "ssh:") || !strings.Contains(text, "cp3") {
		t.Errorf("kept in the cluster:\n%s", text)
	}
	again := build(t, clusterFile, nil)
	if !again.Want.Equal(g.Want) {
		t.Error("the same file makes another goal")
	}
}

// A change to the file alters only the digests that it concerns.
func TestChangeIsLocal(t *testing.T) {
	a := build(t, clusterFile, nil)
	b := build(t, strings.Replace(clusterFile, "kubernetes: {version: v1.36.3}",
		"kubernetes: {version: v1.36.3}\n  components: {kube-scheduler: {extraArgs: {v: \"4\"}}}", 1), nil)
	for id, h := range a.Want.Hosts {
		for v := range model.NumComponents {
			changed := h.Components[v] != b.Want.Hosts[id].Components[v]
			if want := v == model.Scheduler && h.Roles.Has(model.ControlPlane); changed != want {
				t.Errorf("%s %s changed: %v", id, v, changed)
			}
		}
	}
}

// Adding or removing an etcd member does not restart the others.
func TestMembersAreCold(t *testing.T) {
	three := build(t, clusterFile, nil).Want.Hosts["cp1"].Components[model.Etcd]
	two := build(t, strings.Replace(clusterFile, "    - {name: cp3, address: 192.0.2.13, roles: [control-plane]}\n", "", 1),
		nil).Want.Hosts["cp1"].Components[model.Etcd]
	if three.Running != two.Running {
		t.Error("a change of the member list restarts etcd")
	}
	if three.Disk == two.Disk {
		t.Error("the member list on disk is not kept true")
	}
}

// The remaining nodes keep their routes to a removed host's pods until it is cleaned up, and nothing else of it.
func TestLeaving(t *testing.T) {
	seen := map[model.HostID]HostTraits{"w1": {PodCIDR: "10.244.3.0/24"}}
	less := strings.Replace(clusterFile, "    - {name: cp3, address: 192.0.2.13, roles: [control-plane]}\n", "", 1)
	with := func(s HostTraits) model.Host {
		m := maps.Clone(seen)
		m["cp3"] = s
		return build(t, less, m).Want.Hosts["w1"]
	}
	whole, gone := build(t, clusterFile, seen).Want.Hosts["w1"], build(t, less, seen).Want.Hosts["w1"]
	there := with(HostTraits{PodCIDR: "10.244.2.0/24", Address: "192.0.2.13"})
	if there.Components[model.PodNetwork] != whole.Components[model.PodNetwork] ||
		there.Components[model.Nginx] != gone.Components[model.Nginx] {
		t.Error("the way to its pods is not kept, or more than that")
	}
	for name, s := range map[string]HostTraits{
		"clean":                      {},
		"unreached":                  {PodCIDR: "10.244.2.0/24"},
		"its share is another's":     {PodCIDR: "10.244.3.0/24", Address: "192.0.2.13"},
		"its address has a new name": {PodCIDR: "10.244.2.0/24", Address: "192.0.2.12"},
	} {
		if with(s).Components[model.PodNetwork] != gone.Components[model.PodNetwork] {
			t.Errorf("%s: a way to it is kept", name)
		}
	}
}

func TestAllot(t *testing.T) {
	cidrs := func(g *Goal) string {
		var out []string
		for _, id := range g.IDs() {
			out = append(out, string(id)+"="+g.Hosts[id].Node.PodCIDR)
		}
		return strings.Join(out, " ")
	}
	for _, c := range []struct {
		name string
		seen map[model.HostID]HostTraits
		want string
	}{
		{"new hosts, in the file's order", nil,
			"cp1=10.244.0.0/24 cp2=10.244.1.0/24 cp3=10.244.2.0/24 w1=10.244.3.0/24"},
		{"what a host has it keeps", map[model.HostID]HostTraits{"w1": {PodCIDR: "10.244.0.0/24"}, "cp2": {PodCIDR: "10.244.9.0/24"}},
			"cp1=10.244.1.0/24 cp2=10.244.9.0/24 cp3=10.244.2.0/24 w1=10.244.0.0/24"},
		{"a host that leaves holds its share", map[model.HostID]HostTraits{"gone": {PodCIDR: "10.244.0.0/24"}},
			"cp1=10.244.1.0/24 cp2=10.244.2.0/24 cp3=10.244.3.0/24 w1=10.244.4.0/24"},
		{"a host that was dead when it left comes back, and its share is another's",
			map[model.HostID]HostTraits{"cp2": {PodCIDR: "10.244.0.0/24"}, "gone": {PodCIDR: "10.244.0.0/24"}, "also": {PodCIDR: "10.244.0.0/24"}},
			"cp1=10.244.1.0/24 cp2=10.244.0.0/24 cp3=10.244.2.0/24 w1=10.244.3.0/24"},
		{"the API server's word goes before the host's",
			map[model.HostID]HostTraits{"cp2": {PodCIDR: "10.244.7.0/24", NodePodCIDR: "10.244.9.0/24"}, "w1": {PodCIDR: "10.244.9.0/24"}},
			"cp1=10.244.0.0/24 cp2=10.244.9.0/24 cp3=10.244.1.0/24 w1=10.244.2.0/24"},
		{"of two the older has it", map[model.HostID]HostTraits{"cp1": {NodePodCIDR: "10.244.9.0/24", NodeSince: time.Unix(9, 0)},
			"w1": {NodePodCIDR: "10.244.9.0/24", NodeSince: time.Unix(8, 0)}},
			"cp1=10.244.0.0/24 cp2=10.244.1.0/24 cp3=10.244.2.0/24 w1=10.244.9.0/24"},
		{"what is no share counts for nothing", map[model.HostID]HostTraits{"cp1": {PodCIDR: "0.0.0.0/1"}, "cp2": {PodCIDR: "10.244.0.0/16"},
			"cp3": {PodCIDR: "10.244.9.1/24"}, "w1": {PodCIDR: "192.0.2.0/24", NodePodCIDR: "10.96.0.0/24"}},
			"cp1=10.244.0.0/24 cp2=10.244.1.0/24 cp3=10.244.2.0/24 w1=10.244.3.0/24"},
	} {
		if got := cidrs(build(t, clusterFile, c.seen)); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
	g := build(t, clusterFile, map[model.HostID]HostTraits{"cp1": {PodCIDR: "10.244.5.0/24"}, "w1": {PodCIDR: "10.244.5.0/24"}})
	if why := g.LeftOut["w1"].What; len(g.LeftOut) != 1 || !strings.Contains(why, "10.244.5.0/24 is also assigned to cp1") {
		t.Errorf("two hosts with one share: %q", g.LeftOut)
	}
}

func TestHostsGetTheBinariesOfTheirArchitecture(t *testing.T) {
	f, a := file(t, clusterFile), arts(t)
	f.Spec.Hosts[3].Arch = "aarch64"
	a.ARM64.Binaries = []artifact.File{{Name: "kubelet", Blob: host.Blob{SHA256: "arm"}},
		{Name: artifact.Balancer, Blob: host.Blob{SHA256: "arm"}}}
	g, err := Build(f, a, nil)
	if err != nil {
		t.Fatal(err)
	}
	for id, h := range g.Hosts {
		for _, sum := range []string{h.Binaries[g.Layout.Binary("kubelet")].SHA256, h.Inputs.BalancerSum} {
			if (sum == "arm") != (id == "w1") {
				t.Errorf("%s gets %q", id, sum)
			}
		}
	}
	if Needed(f, spec.ARM64).Set == "" {
		t.Error("a node needs images")
	}
	if f.Spec.Hosts[3].Roles = []string{spec.RoleEtcd}; len(Needed(f, spec.ARM64).Binaries) != 3 {
		t.Error("a witness needs etcd alone")
	}
}
