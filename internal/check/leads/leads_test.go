package leads

import (
	"io/fs"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/hoststate"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/disk"
	"quorate.dev/quorate/internal/util/lists"
)

var (
	now       = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	installed = now.AddDate(-1, 0, 0)
)

const (
	config   = "/var/lib/kubelet/config.yaml"
	manifest = "/etc/kubernetes/manifests/etcd.yaml"
	dropIns  = "/etc/systemd/system/kubelet.service.d"
	plugin   = "/opt/cni/bin/bridge"
)

func file(text string, at time.Time) hoststate.File {
	return hoststate.File{Mode: 0o644, Owner: "0:0", Size: int64(len(text)), Text: text, Digest: host.Sum([]byte(text)), Modified: at,
		Changed: at, Saved: true}
}

// node returns a healthy host that was installed a year ago.
func node(name, address string) Host {
	s := &hoststate.State{Name: name, Boot: installed, Ports: []string{"10250"}}
	s.At = now
	s.Listed = []string{dropIns, "/opt/cni/bin", "/etc/kubernetes/manifests"}
	s.Files = map[string]hoststate.File{
		config:   file("address: "+address+"\nproviderID: "+name+"\nmaxPods: 110\n", installed),
		manifest: file("args: [--data-dir=/var/lib/etcd]\nmountPath: /var/lib/etcd\n", installed),
		plugin:   {Mode: 0o755, Owner: "0:0", Size: 1 << 20, Modified: installed, Changed: installed},
	}
	s.Services = []hoststate.Service{
		{Name: "kubelet", Unit: "kubelet.service", Files: []string{config}, Settings: []string{config}},
		{Name: "etcd", Manifest: manifest, Files: []string{manifest}, Settings: []string{manifest}},
	}
	return Host{State: s, Name: name}
}

// failing returns a node whose service at an index has been exiting with a message for a minute.
func failing(index int, message string) Host {
	h := node("w1", "10.0.0.1")
	h.Suspect = true

	v := &h.Services[index]
	v.Problem = "keeps exiting"
	v.Down = true
	v.Errors = []hoststate.LoggedError{{Text: message, Count: 5, First: now.Add(-time.Minute), Last: now}}
	return h
}

func recorded(h Host) Host {
	h.LastWorking = &node("w1", "10.0.0.1").Configuration
	h.LastWorking.At = now.Add(-3 * time.Hour)
	return h
}

func text(hosts ...Host) string {
	return strings.Join(lists.Map(Find(hosts, Objects{}), Lead.String), "\n")
}

func expect(t *testing.T, got string, want ...string) {
	t.Helper()
	if got != strings.Join(want, "\n") {
		t.Errorf("got:\n%s\nwant:\n%s", got, strings.Join(want, "\n"))
	}
}

func TestHostsThatDifferOnlyInNamesHaveNoLeads(t *testing.T) {
	expect(t, text(recorded(failing(0, "it broke")), node("w2", "10.0.0.2")))
}

func TestDifferenceFromTheRecord(t *testing.T) {
	h := recorded(failing(0, "it broke"))
	saved := hoststate.CopyOf(h.Files[config])
	h.Files[config] = file("address: 10.0.0.1\nproviderID: w1\nmaxPods: -1\n", now.Add(-90*time.Second))

	expect(t, text(h),
		"lead: w1: "+config+" has other content than when it last worked (3 hours ago); "+
			"it was changed 90 s ago, shortly before the error was first logged",
		"  - maxPods: 110",
		"  + maxPods: -1",
		"  unless that is intended, run there: cp -p --backup=numbered "+config+" /root/ && install -D -m 644 -o 0 -g 0 "+saved+" "+config+
			" && systemctl restart kubelet.service")
}

func TestUndo(t *testing.T) {
	for name, c := range map[string]struct {
		change func(Host)
		want   string
	}{
		"a new drop-in": {func(h Host) { h.Files[dropIns+"/a b.conf"] = file("x", now) },
			"mv --backup=numbered '" + dropIns + "/a b.conf' /root/ && systemctl daemon-reload && systemctl restart kubelet.service"},
		"a mode": {func(h Host) { f := h.Files[plugin]; f.Mode = 0o644; h.Files[plugin] = f },
			"chown 0:0 " + plugin + " && chmod 755 " + plugin},
		"a deleted binary":   {func(h Host) { delete(h.Files, plugin) }, ""},
		"etcd's manifest":    {func(h Host) { h.Files[manifest] = file("args: [--data-dir=/var/lib/restored]", now) }, ""},
		"a stopped etcd pod": {func(h Host) { delete(h.Files, manifest) }, ""},
		"a later change by quorate": {func(h Host) {
			h.Files[config] = file("x", now)
			h.ChangedByQuorate = now
		}, ""},
	} {
		h := recorded(failing(0, "it broke"))
		c.change(h)
		if found := Find([]Host{h}, Objects{}); len(found) == 0 || found[0].Undo != c.want {
			t.Errorf("%s: got %+v, want the command %q", name, found, c.want)
		}
	}
}

func TestHealthyHostGetsNoUndo(t *testing.T) {
	h := recorded(node("w1", "10.0.0.1"))
	h.Files[config] = file("maxPods: 250", now)

	if found := Find([]Host{h}, Objects{}); len(found) != 1 || found[0].Undo != "" {
		t.Errorf("got %+v", found)
	}
}

func TestDifferenceFromAHealthyHost(t *testing.T) {
	h := failing(0, "it broke")
	h.Files[config] = file("address: 10.0.0.1\nproviderID: w1\nmaxPods: 0\n", installed)

	expect(t, text(h, node("w2", "10.0.0.2")), "lead: w1: "+config+" has other settings than on w2", "  - maxPods: 110", "  + maxPods: 0")

	alike := node("w3", "10.0.0.3")
	alike.Files[config] = file("address: 10.0.0.3\nproviderID: w3\nmaxPods: 0\n", installed)
	expect(t, text(h, node("w2", "10.0.0.2"), alike))
}

func TestFileThatAPodCannotSee(t *testing.T) {
	for path, want := range map[string]string{
		"/srv/ca.pem":          "lead: w1: " + manifest + " has no volume for /srv/ca.pem, which exists on the host",
		"/var/lib/etcd/ca.pem": "",
	} {
		h := failing(1, "open "+path+": no such file or directory")
		h.Files[path] = file("x", installed)
		expect(t, text(h), want)
	}
}

func TestChangeBeforeTheFailureOutlastsLaterOnes(t *testing.T) {
	h := failing(0, "it broke")
	h.Files["/etc/containerd/config.toml"] = file("x", now.Add(-2*time.Minute))
	for i, name := range []string{"/etc/hosts", "/etc/resolv.conf", "/etc/fstab"} {
		h.Files[name] = file("x", now.Add(-time.Duration(10*i)*time.Second))
	}

	if got := text(h); !strings.Contains(got, "config.toml was changed 2 minutes ago, shortly before") {
		t.Error(got)
	}
}

func TestRemovedEntryAndFirewallRule(t *testing.T) {
	h := failing(0, "it broke")
	h.Files["/opt/cni/bin"] = hoststate.File{Mode: fs.ModeDir, Modified: now.Add(-time.Hour)}
	h.Firewall = []string{"iptables -A INPUT -p tcp --dport 23 -j DROP", "iptables -A INPUT -p tcp --dports 80,10250 -j DROP"}

	expect(t, text(h), "lead: w1: the firewall rule '"+h.Firewall[1]+"' applies to port 10250, which the cluster may need",
		"lead: w1: /opt/cni/bin had an entry removed 60 minutes ago")
}

func TestSecretsAreRedacted(t *testing.T) {
	for _, line := range []string{
		`password = "hush"`, `auth = "aHVzaA==hush"`, `auth_pass hush`, `stats auth admin:hush`, `value: hush`, `- hush`, `hush`, `LOGIN=hush`,
		`Environment="A=b" "LOGIN=hush"`, `- --oidc-client-secret=hush`, `ExecStart=/usr/bin/x --token hush --v=2`, `"hush",`, `hushsecret`,
		`server: https://user:hush@example.org`, `url: https://example.org/?sig=hush`, `{"etcd_password": "hush", "mtu": 1500}`,
		`X-Api-Key = ["hush"]`, `Authorization: Basic hush`, `hush,admin,1,system:masters`, `password: "a --b hush"`, `password: /hush/x`,
		`aHVzaGh1c2hush==`, `ETCDCTL_USER=root:hush`, `http_proxy=bob:hush@proxy:3128`, `ExecStartPre=/usr/bin/curl -u admin:hush`,
	} {
		if got := redact(line); strings.Contains(got, "hush") {
			t.Errorf("%s is shown as %s", line, got)
		}
	}

	for _, line := range []string{
		`cgroupDriver: systemd`, `- --etcd-servers=https://10.0.0.1:2379,https://10.0.0.2:2379`, `- --tls-private-key-file=/etc/pki/a.key`,
		`SystemdCgroup = false`, `"type": "bridge",`, `--authorization-mode=Node,RBAC \`, `- 10.96.0.10`, `image: example.org/etcd:3.6.5-0`,
	} {
		if got := redact(line); got != line {
			t.Errorf("%s is shown as %s", line, got)
		}
	}
}

func TestPathInAPodIsNotTheHosts(t *testing.T) {
	h := failing(1, "/etc/coredns/Corefile:3 - Error during parsing")
	h.Services[1].Manifest = ""
	h.Files["/etc/coredns/Corefile"] = hoststate.File{Missing: true}

	expect(t, text(h))
}

func TestServiceThatAFindingNamesIsQuotedFirst(t *testing.T) {
	h := node("w1", "10.0.0.1")
	h.Suspect = true
	for i := range h.Services {
		h.Services[i].Errors = []hoststate.LoggedError{{Text: "denied", Count: 2}}
	}

	quoted := lists.Map(Logs([]Host{h}, "etcd does no work"), func(e LogEntry) string { return e.Service })
	expect(t, strings.Join(quoted, "\n"), "etcd", "kubelet")
}

func TestRedactedFileIsNotCalledMalformed(t *testing.T) {
	for content, want := range map[string]string{
		"keys: [{name: a, secret: REMOVED": "",
		"keys: [{name: a":                  "lead: w1: " + config + " is not valid YAML or JSON",
	} {
		h := failing(0, "it broke")
		h.Files[config] = file(content, installed)
		expect(t, text(h), want)
	}
}

func TestDisks(t *testing.T) {
	space := func(path string, freeMiB, freeInodes int64) disk.Space {
		return disk.Space{Path: path, FreeBytes: freeMiB << 20, SizeBytes: 10_000 << 20, FreeInodes: freeInodes, Inodes: 1000}
	}

	for name, c := range map[string]struct {
		disks []disk.Space
		want  string
	}{
		"enough space": {[]disk.Space{space("/", 2000, 500)}, config},
		"little space, mounted three times": {
			[]disk.Space{space("/", 1200, 500), space("/var/lib/containerd", 1199, 500), space("/var/lib/kubelet", 1200, 500)}, config + " /"},
		"few inodes":               {[]disk.Space{space("/", 2000, 30)}, config + " /"},
		"no inodes":                {[]disk.Space{space("/", 1200, 0)}, "/ " + config},
		"one of two disks is full": {[]disk.Space{space("/", 1200, 500), space("/var/lib/etcd", 0, 500)}, "/var/lib/etcd " + config + " /"},
	} {
		t.Run(name, func(t *testing.T) {
			h := failing(1, "it broke")
			h.Files[config] = file("maxPods: 1\n", now.Add(-90*time.Second))
			h.Disks = c.disks

			subjects := lists.Map(Find([]Host{h}, Objects{}), func(l Lead) string { return l.Subject })

			expect(t, strings.Join(subjects, " "), c.want)
		})
	}
}
