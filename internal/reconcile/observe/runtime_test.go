package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
)

// If the file says that the host provides a runtime, one must exist that is not quorate's. Otherwise none may exist, unless the host
// already has quorate's.
func TestOwnRuntime(t *testing.T) {
	const containerd, crio = "unix:///run/containerd/containerd.sock", "unix:///run/crio/crio.sock"
	unit := map[string]string{"containerd": "/lib/systemd/system/containerd.service", "crio": "/lib/systemd/system/crio.service",
		"quorate": "/etc/systemd/system/containerd.service"}
	with := func(f inspect.Facts, names ...string) inspect.Facts {
		f.Runtimes = map[string]string{}
		for _, n := range names {
			f.Runtimes[n] = unit[n]
		}
		return f
	}
	both := with(inspect.Facts{}, "containerd", "crio")
	for _, c := range []struct {
		file string // criSocket
		f    inspect.Facts
		says string
	}{
		{containerd, with(inspect.Facts{}, "containerd"), ""},
		{containerd, inspect.Facts{}, "there is no containerd.service; install containerd"},
		{containerd, with(inspect.Facts{Marker: "prod"}, "quorate"), "quorate installed its container runtime"},
		{containerd, inspect.Facts{Marker: "prod"}, "there is no containerd.service"},
		{containerd, with(inspect.Facts{Marker: "prod", Uses: crio}, "containerd"), "restore criSocket: " + crio},
		{containerd, both, ""},
		{crio, with(inspect.Facts{}, "crio"), ""},
		{crio, with(inspect.Facts{Marker: "prod", Uses: crio}, "crio"), ""},
		{crio, with(inspect.Facts{}, "containerd"), "there is no crio.service; install crio"},
		{crio, with(inspect.Facts{Marker: "prod"}, "crio", "quorate"), "quorate installed its container runtime"},
		{crio, with(inspect.Facts{Marker: "prod", Uses: containerd}, "crio"), "restore criSocket: " + containerd},
		{"", inspect.Facts{}, ""},
		{"", with(inspect.Facts{}, "containerd"), "set criSocket: " + containerd},
		{"", with(inspect.Facts{}, "crio"), "set criSocket: " + crio + " for this host in the file, or run `systemctl disable --now crio`"},
		{"", both, "two container runtimes that quorate did not install (" + unit["containerd"] + ", " + unit["crio"] + ")"},
		{"", both, "criSocket: " + containerd + " or criSocket: " + crio},
		{"", with(inspect.Facts{Marker: "prod"}, "crio", "quorate"), ""},
		{"", with(inspect.Facts{Marker: "prod"}, "containerd"), "restore criSocket: " + containerd},
		{"", with(inspect.Facts{Marker: "prod", Uses: crio}, "crio"), "restore criSocket: " + crio},
	} {
		o := observetest.Three(t)
		o.File.Spec.Hosts[1].CRISocket = c.file
		g := o.Goal(t)
		c.f.Arch, c.f.Addresses = "x86_64", []string{"192.0.2.2"}
		got := obstacle(g, &Observation{Facts: map[model.HostID]inspect.Facts{"cp2": c.f}}, "cp2", c.f)
		if (got == "") != (c.says == "") || !strings.Contains(got, c.says) {
			t.Errorf("criSocket %q, %+v: %q; want %q", c.file, c.f.Runtimes, got, c.says)
		}
		if s := g.Hosts["cp2"].Services[model.Containerd]; s.IsAdopted() != (c.file != "") ||
			g.Hosts["cp1"].Services[model.Containerd].IsAdopted() {
			t.Errorf("criSocket %q: the service %s counts as found: %v", c.file, s.Name, s.IsAdopted())
		}
	}
}

// oldCluster returns the goal of an adopted cluster with the new worker w1.
func oldCluster(t *testing.T, version string, facts map[model.HostID]inspect.Facts) *goal.Goal {
	t.Helper()
	c := observetest.Parse(t, []byte(`apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: prod}
spec:
  kubernetes: {version: `+version+`, flavour: kubeadm}
  controlPlaneEndpoint: api.prod.example:8443
  loadBalancer: {kind: nginx}
  network: {cni: none}
  encryption: {provider: none}
  addons: {ownDNS: true}
  adopted: {from: kubeadm, hosts: [cp1]}
  hosts:
    - {name: cp1, address: 192.0.2.1, roles: [control-plane]}
    - {name: w1, address: 192.0.2.2, roles: [worker]}
`))
	g, err := goal.Build(c.File, c.Artifacts, Traits(c.File, facts, nil))
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func TestANodeKeepsTheRuntimeThatItJoinedWith(t *testing.T) {
	for _, c := range []struct {
		version        string
		used, packaged bool
	}{{"v1.22.4", false, true}, {"v1.23.6", false, false}, {"v1.34.3", true, true}} {
		g := oldCluster(t, c.version, map[model.HostID]inspect.Facts{"w1": {Containerd: inspect.ContainerdPackage{Used: c.used}},
			"cp1": {Data: true, DockerUnit: true}})
		s, docker := g.Hosts["w1"].Services[model.Containerd], g.Hosts["cp1"].Services[model.Containerd]
		if strings.Contains(s.Unit, "\nExecStart=/usr/bin/containerd ") != c.packaged || (s.Version == "") != c.packaged {
			t.Errorf("%+v: version %q, unit:\n%s", c, s.Version, s.Unit)
		}
		if s.Name != "containerd" || docker.Name != "docker" {
			t.Errorf("the runtimes are %s and %s, want containerd and docker", s.Name, docker.Name)
		}
	}
}

func TestPackagedContainerdOnANewHost(t *testing.T) {
	g := oldCluster(t, "v1.21.2", nil)
	stock := map[string]string{"containerd": "/lib/systemd/system/containerd.service"}
	for says, f := range map[string]inspect.Facts{
		"":                  {Runtimes: stock, Containerd: inspect.ContainerdPackage{Version: "1.6.20"}},
		"has version 2.1.3": {Containerd: inspect.ContainerdPackage{Version: "2.1.3"}},
		"it runs Docker":    {Runtimes: stock, Containerd: inspect.ContainerdPackage{Docker: true}},
		"differs from":      {Runtimes: stock, Containerd: inspect.ContainerdPackage{Edited: true}},
		"did not install":   {Runtimes: map[string]string{"containerd": "/etc/systemd/system/containerd.service"}},
	} {
		if got := unfit(g, &Observation{}, "w1", f).Error(); (got == "") != (says == "") || !strings.Contains(got, says) {
			t.Errorf("got %q, want %q", got, says)
		}
	}
	for _, written := range []bool{false, true} {
		var h model.Host
		h.Components[model.Containerd].Running = model.Is(model.Unstamped)
		ignoreStockContainerd(&h, g.Hosts["w1"], inspect.Facts{Containerd: inspect.ContainerdPackage{Used: written}})
		if !h.Components[model.Containerd].Running.Is("") {
			t.Errorf("unit written: %t: the kubelet may start while containerd has its stock configuration", written)
		}
	}
}
