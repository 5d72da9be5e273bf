package preflight

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/testenv"
)

// sound returns the script output of a machine without problems.
func sound(n int) map[string]string {
	return map[string]string{"cpus": "4", "memory": "4000000", "hostname": fmt.Sprint("h", n), "uuid": fmt.Sprint("u", n),
		"link": fmt.Sprintf("eth0 52:54:00:00:00:0%d 1500", n), "route": "eth0", "resolv": "10.0.0.1", "bridge": "yes",
		"installer": "/usr/bin/apt-get",
		"kernel":    "6.1.0-9-amd64", "systemd": "systemd 252 (252.39-1~deb12u2)", "nft": "nftables v1.0.6 (Lester Gooch #5)",
		"space": "/var/lib/containerd 4096 50 100 90 100\n/var/lib/kubelet 4096 50 100 90 100\n" +
			"/var/lib/etcd 4096 4000000 9000000 90 100", "fsync": "900000", "tried": "yes", "silent": ""}
}

// machine returns a fake host with the given script output.
func machine(name string, answer map[string]string) host.Host {
	h := hosttest.New(name)
	h.Handle(hosttest.Frames(answer), "sh")
	return h
}

const all = model.ControlPlane | model.EtcdHost

// pair checks a host alongside a healthy one that is already set up.
func pair(t *testing.T, role model.Role, change map[string]string) Report {
	t.Helper()
	answer := sound(2)
	maps.Copy(answer, change)
	fresh := Target{ID: "cp2", Host: machine("cp2", answer), Address: "10.0.0.2", Roles: role, New: true, EtcdQuota: 8 << 30,
		Nftables: true, ImageNFT: "1.0.6", StateDirs: []string{"/var/lib/kubelet"}}
	there := Target{ID: "cp1", Host: machine("cp1", sound(1)), Address: "10.0.0.1", Roles: all}
	return Run(t.Context(), []Target{fresh, there}, Options{Layout: layout.Systemd(), Measure: true})
}

// An adopted host gets quorate-lb when the cluster grows, and is otherwise not checked beside a new host.
func TestAdoptedHostWithNoexec(t *testing.T) {
	noexec := sound(1)
	noexec["noexec"] = "/var"
	for _, grows := range []bool{false, true} {
		for _, getsBinaries := range []bool{false, true} {
			r := Run(t.Context(), []Target{
				{ID: "cp1", Host: machine("cp1", noexec), Address: "10.0.0.1", Roles: all, GetsBinaries: getsBinaries},
				{ID: "cp2", Host: machine("cp2", sound(2)), Address: "10.0.0.2", Roles: all, New: grows},
			}, Options{Layout: layout.Systemd()})
			warns := len(r.Findings) == 1 && r.Findings[0].Check == "noexec" && !r.Findings[0].Blocks(nil)
			if warns != getsBinaries || !warns && !r.OK() {
				t.Errorf("grows: %t, gets binaries: %t; the findings are %+v", grows, getsBinaries, r.Findings)
			}
		}
	}
}

func TestFindings(t *testing.T) {
	if r := pair(t, all, nil); !r.OK() {
		t.Fatalf("%+v", r.Findings)
	}
	for _, c := range []struct {
		frame, answer, check string
		level                finding.Level
		seen                 string
	}{
		{"cpus", "1", "cpus", finding.Error, "1 CPU"},
		{"memory", "1700000", "memory", finding.Error, "1660 MiB"},
		{"memory", "1900000", "memory", finding.Warning, "1855 MiB"},
		{"bridge", "no", "br_netfilter", finding.Error, "br_netfilter"},
		{"runtimes", "/var/run/cri-dockerd.sock", "runtimes", finding.Warning, "cannot use listens on /var/run/cri-dockerd.sock"},
		{"links", "/var/lib/etcd\n/var/lib/kubelet", "symlinks", finding.Error, "symbolic link: /var/lib/kubelet"},
		{"noexec", "/var", "noexec", finding.Error, "/var is mounted with noexec"},
		{"fapolicyd", "yes", "fapolicyd", finding.Error, "none of its rules names /var/lib/quorate"},
		{"route", "", "route", finding.Warning, "no default route"},
		{"resolv", "10.0.0.1\n127.0.0.53", "resolv", finding.Warning, "127.0.0.53"},
		{"resolv", "::1", "resolv", finding.Warning, "::1"},
		{"space", "/var/lib/containerd 4096 14 100 90 100", "space", finding.Warning, "/var/lib/containerd has 14% free"},
		{"space", "/var/lib/kubelet 4096 9 100 90 100", "space", finding.Warning, "/var/lib/kubelet has 9% free"},
		{"space", "/var/lib/etcd 4096 1000 9000 90 100", "space", finding.Warning, "/var/lib/etcd has 3 MiB free"},
		{"space", "/var/lib/etcd 4096 2200000 9000000 90 100", "space", finding.Warning, "8593 MiB free and needs 9216 MiB"},
		{"space", "/var/lib/kubelet 4096 50 100 4 100", "inodes", finding.Warning, "4% of its inodes"},
		{"fsync", "25000000", "fsync", finding.Warning, "25ms"},
		{"systemd", "systemd 219", "systemd", finding.Error, "a new host needs 236"},
		{"systemd", "systemd 239 (239-82.el8)", "systemd", finding.Warning, "systemd 239"},
		{"kernel", "5.10.0-30-amd64", "kernel", finding.Error, "Linux 5.10.0; kube-proxy needs 5.13"},
		{"nft", "nftables v0.9.8 (E.D.S.)", "nft", finding.Error, "nft 0.9.8; kube-proxy needs 1.0.1"},
		{"nft", "  Candidate: 1.1.3-1", "nft", finding.Error, "nft 1.1.3, but the kube-proxy image has 1.0.6"},
		{"active", "firewalld", "firewall", finding.Warning, "firewalld is active"},
		{"selinux", "1", "selinux", finding.Warning, "enforcing"},
		{"readonly", "/usr", "usr", finding.Warning, "/usr is read-only"},
		{"hostname", "h1", "hostname", finding.Warning, "same hostname as cp1 (h1)"},
		{"uuid", "U1", "product-uuid", finding.Warning, "same product_uuid as cp1 (u1)"},
		{"link", "eth0 52:54:00:00:00:01 1500", "mac", finding.Warning, "same MAC address as cp1"},
		{"link", "eth0 52:54:00:00:00:02 1450", "mtu", finding.Warning, "1450"},
		{"silent", "10.0.0.1:2380", "ports", finding.Warning, "cp1:2380"},
		{"tried", "", "ports", finding.Warning, "could not be tested: bash is not installed"},
	} {
		r := pair(t, all, map[string]string{c.frame: c.answer})
		if len(r.Findings) != 1 || r.Findings[0].Host != "cp2" || r.Findings[0].Check != c.check || r.Findings[0].Level != c.level ||
			!strings.Contains(r.Findings[0].Problem, c.seen) || r.Findings[0].Fix == "" {
			t.Fatalf("%s %q: %+v", c.frame, c.answer, r.Findings)
		}
		if f := r.Findings[0]; (c.level == finding.Error) != f.Blocks(nil) || f.Blocks([]string{c.check}) || f.Blocks([]string{"all"}) {
			t.Errorf("%s %q: what blocks cannot be told or ignored", c.frame, c.answer)
		}
	}
}

func TestModulesOfTheRunningKernel(t *testing.T) {
	r := pair(t, all, map[string]string{"bridge": "no", "installer": "/usr/bin/dnf", "kernel": "6.12.0-55.el10_0.x86_64"})
	if len(r.Findings) != 1 || !strings.Contains(r.Findings[0].Fix, "kernel-modules-extra-6.12.0-55.el10_0.x86_64") {
		t.Errorf("%+v", r.Findings)
	}
}

// The ports of load balancer hosts are tested too.
func TestPeersOfBalancers(t *testing.T) {
	o := Options{Layout: layout.Systemd()}
	lb1, lb2 := Target{ID: "lb1", Address: "10.0.0.31", Roles: model.LoadBalancerHost, EndpointPort: "8443", PeerPort: "8404"},
		Target{ID: "lb2", Address: "10.0.0.32", Roles: model.LoadBalancerHost, EndpointPort: "8443", PeerPort: "8404"}
	cp, w := Target{ID: "cp1", Address: "10.0.0.11", Roles: model.ControlPlane}, Target{ID: "w1", Address: "10.0.0.21", Roles: model.Worker}
	all := []Target{lb1, lb2, cp, w}
	for _, c := range []struct {
		t    Target
		want []string
	}{
		{lb1, []string{"10.0.0.32:8404", "10.0.0.11:6443"}},
		{w, []string{"10.0.0.31:8443", "10.0.0.32:8443", "10.0.0.11:6443"}},
		{cp, []string{"10.0.0.31:8443", "10.0.0.32:8443", "10.0.0.21:10250"}},
	} {
		if got := peers(c.t, all, false, o); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", c.t.ID, got, c.want)
		}
	}
}

// A fact that could not be determined produces no finding.
func TestUnknownIsNoFinding(t *testing.T) {
	for frame, answer := range map[string]string{"cpus": "", "memory": "", "uuid": "", "link": "", "resolv": "", "bridge": "", "space": "",
		"fsync": "", "hostname": "", "selinux": ""} {
		if r := pair(t, all, map[string]string{frame: answer}); !r.OK() {
			t.Errorf("without %s: %+v", frame, r.Findings)
		}
	}
	// Containers on one machine all have its product UUID.
	if r := pair(t, all, map[string]string{"uuid": "u1", "container": "systemd-nspawn"}); !r.OK() {
		t.Errorf("%+v", r.Findings)
	}
}

// A dedicated etcd host has no kubelet that could evict pods.
func TestInodesOfEtcdHost(t *testing.T) {
	r := pair(t, model.EtcdHost, map[string]string{"space": "/var/lib/etcd 4096 9000000 9000000 4 100"})
	if len(r.Findings) != 1 || r.Findings[0].Check != "inodes" || strings.Contains(r.Findings[0].Fix, "kubelet") {
		t.Errorf("%+v", r.Findings)
	}
}

// The space that etcd's data already uses is not required again.
func TestGrownEtcd(t *testing.T) {
	if r := pair(t, all, map[string]string{"space": "/var/lib/etcd 4096 2200000 9000000 90 100", "etcd": "4000000"}); !r.OK() {
		t.Errorf("%+v", r.Findings)
	}
}

// Versions do not matter to a host that does not use nftables, or whose kube-proxy uses the host's own nft.
func TestVersionsThatDoNotMatter(t *testing.T) {
	for _, c := range []struct {
		of            Target
		kernel, nft   string
		wantsFindings bool
	}{
		{Target{}, "4.18.0", "0.9.8", false},
		{Target{Nftables: true}, "5.14.0-427.el9.x86_64", "1.1.3", false},
		{Target{Nftables: true, ImageNFT: "1.1.3"}, "6.12", "1.1.5", false},
		{Target{Nftables: true, ImageNFT: "1.1.3"}, "6.12", "1.0.9", true},
	} {
		n := len(versions(c.of, Host{kernel: versionIn(c.kernel), nft: c.nft}))
		if (n > 0) != c.wantsFindings {
			t.Errorf("%+v: %d findings", c, n)
		}
	}
}

// Missing commands are a finding only if the host has no package manager.
func TestCommands(t *testing.T) {
	for installer, want := range map[string]string{"/usr/bin/dnf": "", "": "nft, ss missing"} {
		got := judge(Target{ID: "cp1", Roles: all, Lacks: []string{"nft", "ss"}},
			Host{installer: installer, Routes: []string{"eth0"}, MemoryBytes: goodMemory}, layout.Systemd())
		if len(got) != len(want)/len("nft, ss missing") || want != "" && got[0].Problem != want {
			t.Errorf("with %q: %+v", installer, got)
		}
	}
}

// A worker never blocks a plan, and needs neither a second CPU nor space for etcd.
func TestWorker(t *testing.T) {
	r := pair(t, model.Worker, map[string]string{"cpus": "1", "bridge": "no", "memory": "900000"})
	var got []string
	for _, f := range r.Findings {
		got = append(got, f.Check+" "+string(f.Level))
	}
	if slices.Sort(got); !slices.Equal(got, []string{"br_netfilter warns", "memory warns"}) {
		t.Errorf("%v", got)
	}
}

// Existing hosts are checked only if there are no new ones.
func TestOldHosts(t *testing.T) {
	answer := sound(1)
	answer["cpus"] = "1"
	old := Target{ID: "cp1", Host: machine("cp1", answer), Address: "10.0.0.1", Roles: all}
	fresh := Target{ID: "cp2", Host: machine("cp2", sound(2)), Address: "10.0.0.2", Roles: all, New: true}
	if r := Run(t.Context(), []Target{old, fresh}, Options{Layout: layout.Systemd()}); !r.OK() {
		t.Errorf("%+v", r.Findings)
	}
	r := Run(t.Context(), []Target{old}, Options{Layout: layout.Systemd()})
	if len(r.Findings) != 1 || !strings.Contains(r.Text(), "error: cp1: 1 CPU; a control plane node needs 2 [cpus]\n  fix: ") {
		t.Errorf("%s", r.Text())
	}
	old.Away = "it is off"
	r = Run(t.Context(), []Target{old}, Options{Layout: layout.Systemd()})
	if r.OK() || !strings.Contains(r.Text(), "cp1 was not checked: it is off") {
		t.Errorf("%s", r.Text())
	}
}

// The scripts describe this machine correctly, and leave nothing behind.
func TestScripts(t *testing.T) {
	testenv.Binary(t, "ip")
	dir := t.TempDir()
	at := layout.Systemd()
	at.Etcd.Data = dir + "/not/there/yet"
	here := Target{ID: "here", Host: hosttest.Local("here"), Address: "127.0.0.1", Roles: all}
	h := look(t.Context(), here, Options{Layout: at, Measure: true})
	if !h.Reached || h.CPUs < 1 || h.MemoryBytes < 1<<28 || h.Hostname == "" || len(h.Space) != 3 || h.Space[2].SizeBytes == 0 ||
		h.Space[2].Path != at.Etcd.Data {
		t.Errorf("%+v", h)
	}
	if h.Interface != "lo" {
		t.Errorf("127.0.0.1 is on %q", h.Interface)
	}
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Errorf("left behind: %v, %v", left, err)
	}
	// A closed port refuses the connection, which is fine.
	l := testenv.Listen(t)
	open := l.Addr().String()
	peers := []string{open}
	peers = append(peers, testenv.FreeAddress(t).String())
	defer l.Close()
	if silent, _, err := reach(t.Context(), Target{Host: hosttest.Local("here")}, peers); len(silent) > 0 || err != nil {
		t.Errorf("silent: %v, %v", silent, err)
	}
}

// The ports that a host must reach follow from the roles of both hosts.
func TestPeers(t *testing.T) {
	targets := []Target{{ID: "cp1", Address: "1", Roles: all}, {ID: "cp2", Address: "2", Roles: all},
		{ID: "w1", Address: "3", Roles: model.Worker}, {ID: "e1", Address: "4", Roles: model.EtcdHost}}
	o := Options{Layout: layout.Systemd()}
	for i, want := range []string{"2:6443 2:2380 2:2379 2:10250 3:10250 4:2380 4:2379", "1:6443 1:2380 1:2379 1:10250 3:10250 4:2380 4:2379",
		"1:6443 2:6443", "1:2380 1:2379 2:2380 2:2379"} {
		if got := strings.Join(peers(targets[i], targets, false, o), " "); got != want {
			t.Errorf("%s: %s, want %s", targets[i].ID, got, want)
		}
	}
	targets[2].New = true
	if got := strings.Join(peers(targets[0], targets, true, o), " "); got != "3:10250" {
		t.Errorf("with a new worker: %s", got)
	}
}
