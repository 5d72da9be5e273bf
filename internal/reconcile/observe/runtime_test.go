package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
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
