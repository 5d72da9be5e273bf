package units

import (
	"os"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/testenv"
)

// adoptOne returns the file and the report of a cluster with one control plane node.
func adoptOne(t *testing.T, more map[string]string) (text, report string) {
	t.Helper()
	more["ca"], more["kubernetes"] = pemOf(t, "ca", true), pemOf(t, "kubernetes", false)
	c := Find(t.Context(), []host.Host{controlPlane(t, "cp1", "10.0.0.11", more)}, nil, nil)
	c.NodesErr, c.Version = "", "v1.36.3"
	out, err := c.File(Options{SSH: spec.SSH{User: "root"}, Now: time.Unix(1800000000, 0)})
	return string(out), c.Report(out, err).Text()
}

func TestSecondEtcd(t *testing.T) {
	more := map[string]string{"running": "kube-apiserver 11 kube-apiserver.service /opt/k8s/bin/kube-apiserver\n" +
		"etcd 12 kube-etcd.service /opt/k8s/bin/etcd\nnginx 13 kube-nginx.service /opt/k8s/bin/nginx\netcd 14 events.service /opt/k8s/bin/etcd\n",
		"unit events.service": "FragmentPath=/events.service\nActiveState=active\nUnitFileState=enabled\n",
		"file /events.service": strings.NewReplacer(":2379", ":2383", ":2380", ":2382", "/data/k8s/etcd", "/data/events").Replace(
			file(t, "kube-etcd.service"))}
	text, report := adoptOne(t, more)
	testenv.Contains(t, text, "etcd: kube-etcd\n", "etcdData: /data/k8s/etcd/data\n")
	testenv.Contains(t, report, "the etcd of unit events is not the member")

	more["file /etc/systemd/system/kube-apiserver.service"] = strings.ReplaceAll(file(t, "kube-apiserver.service"), ":2379", ":23790")
	if text, report = adoptOne(t, more); text != "" {
		t.Errorf("it guessed:\n%s", text)
	}
	testenv.Contains(t, report, "cp1 has the etcd units events, kube-etcd")
}

// runningIn runs units.sh on a fake /proc with one process, and returns the services that it lists.
func runningIn(t *testing.T, exe, title, unit, failing string) string {
	t.Helper()
	proc := t.TempDir()
	testenv.CreateFile(t, proc+"/7/cmdline", title+"\x00", 0o600)
	testenv.CreateFile(t, proc+"/7/cgroup", "0::/system.slice/"+unit+"\n", 0o600)
	testenv.Check(t, os.Symlink(exe, proc+"/7/exe"))
	script := "systemctl() { :; }\nfailing_units() { printf '" + failing + "'; }\n" + service.UnitFiles + service.DockershimFunctions +
		strings.NewReplacer("/proc/sys/", "/proc/sys/", "/proc/", proc+"/").Replace(unitsScript)
	reply, err := host.Query(t.Context(), host.Local("local"), host.Script{Text: script})
	testenv.Check(t, err)
	return reply.Text("running")
}

func TestFailingEtcdBesideARunningOne(t *testing.T) {
	got := runningIn(t, "/bin/etcd", "etcd", "events.service", `etcd main.service /bin/etcd\netcd events.service /bin/etcd\n`)
	if !strings.Contains(got, "etcd 0 main.service") || strings.Count(got, "events.service") != 1 {
		t.Error(got)
	}
}
