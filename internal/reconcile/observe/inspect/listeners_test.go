package inspect

import (
	"slices"
	"testing"
)

// A listener is identified by the service that its process belongs to, because the units are queried just before the sockets, and a
// service may start in between.
func TestListeners(t *testing.T) {
	const sockets = `LISTEN 0 4096 *:6443 *:* users:(("kube-apiserver",pid=1773,fd=3))
LISTEN 0 511 127.0.0.1:8443 0.0.0.0:* users:(("nginx",pid=20,fd=5),("nginx",pid=19,fd=5))
LISTEN 0 5 0.0.0.0:10250 0.0.0.0:* users:(("socat",pid=77,fd=5))
ESTAB 0 0 192.0.2.21:41226 192.0.2.66:6443 users:(("kubelet",pid=99,fd=3))
LISTEN 0 4096 127.0.0.1:10257 0.0.0.0:* users:(("kube-controller",pid=9161,fd=3))
LISTEN 0 4096 127.0.0.1:10259 0.0.0.0:* users:(("kube-scheduler",pid=9162,fd=3))
LISTEN 0 128 [::]:22 [::]:*`
	const groups = `/proc/1/cgroup:0::/lab/cp1/init.scope
/proc/1773/cgroup:0::/lab/cp1/system.slice/kube-apiserver.service
/proc/19/cgroup:1:name=systemd:/lab/cp1/system.slice/kube-nginx.service
/proc/77/cgroup:0::/lab/cp1/user.slice/session-1.scope
/proc/9161/cgroup:1:name=systemd:/lab/cp1/system.slice/containerd.service/kubepods-burstable-pod4f1.slice:cri-containerd:5d0c
/proc/9162/cgroup:0::/lab/cp1/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod4f2.slice/cri-containerd-5d0d.scope
/dev/null:x`
	got := listeners(sockets, owners(groups))
	want := []Listener{{"", "6443", "kube-apiserver", 1773, "kube-apiserver"}, {"", "8443", "nginx", 19, "kube-nginx"},
		{"", "10250", "socat", 77, ""}, {"", "10257", "kube-controller", 9161, PodsGroup},
		{"", "10259", "kube-scheduler", 9162, PodsGroup}, {Port: "22"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// Attack: processes choose names with quotes and newlines, and users choose the names of their own cgroups.
func TestForgedListeners(t *testing.T) {
	const groups = `/proc/1/cgroup:0::/init.scope
/proc/8/cgroup:0::/system.slice/etcd.service
/proc/21/cgroup:0::/user.slice/session-1.scope
/proc/20/cgroup:0::/user.slice/user-1000.slice/user@1000.service/app.slice/etcd.service`
	for sockets, want := range map[string][]Listener{
		`LISTEN 0 5 0.0.0.0:2379 0.0.0.0:* users:(("",pid=8,fd=3))",pid=20,fd=5))`:            {{"", "2379", "", 20, ""}},
		"LISTEN 0 5 0.0.0.0:2379 0.0.0.0:* users:((\"\",pid=8,fd=3))\n\",pid=20,fd=5))":       {{"", "2379", "", 20, ""}},
		"LISTEN 0 5 0.0.0.0:9 0.0.0.0:* users:((\"\nLISTEN 0 1 :1 \",pid=20,fd=5))":           {{"", "9", " LISTEN 0 1 :1 ", 20, ""}},
		"LISTEN 0 5 *:9 *:* users:((\"a\",pid=20,fd=5),(\"\nLISTEN 0 1 a:\",pid=21,fd=5))":    {{"", "9", "a", 21, ""}},
		"LISTEN 0 5 *:9 *:* users:((\"\nESTAB 0 0 a b\",pid=20,fd=5))":                        {{"", "9", " ESTAB 0 0 a b", 20, ""}},
		"LISTEN 0 5 *:9 *:* users:((\"x\",pid=8,fd=3))\nESTAB 0 0 192.0.2.1:7 192.0.2.2:6443": {{"", "9", "x", 8, "etcd"}},
		"LISTEN 0 5 *:9 *:* users:((\"x\",pid=20,fd=5))\nLISTEN 0 5 [::1]:2379 [::]:* users:((\"e\",pid=8,fd=3))": {
			{"", "9", "x", 20, ""}, {"", "2379", "e", 8, "etcd"}},
		`LISTEN 0 5 [2001:db8::1]:9 [::]:* users:(("e",pid=8,fd=3))`: {{"2001:db8::1", "9", "e", 8, "etcd"}},
	} {
		if got := listeners(sockets, owners(groups)); !slices.Equal(got, want) {
			t.Errorf("%q: %+v, want %+v", sockets, got, want)
		}
	}
}

// Only incoming connections count for a port, not outgoing ones.
func TestClients(t *testing.T) {
	got := clients(`LISTEN 0 4096 127.0.0.1:8443 0.0.0.0:*
ESTAB 0 0 127.0.0.1:8443 127.0.0.1:40000
ESTAB 0 0 127.0.0.1:40000 127.0.0.1:8443
ESTAB 0 0 [::ffff:192.0.2.11]:8443 [::ffff:192.0.2.99]:51000
ESTAB 0 0 192.0.2.11:51234 192.0.2.12:6443`)
	if len(got) != 1 || !slices.Equal(got["8443"], []string{"127.0.0.1", "192.0.2.99"}) {
		t.Errorf("%v", got)
	}
}

func TestListenerThatExitsDuringTheProbeHasNoPID(t *testing.T) {
	const (
		socket  = `LISTEN 0 4096 *:10250 *:* users:(("kubelet",pid=7,fd=3))`
		systemd = "/proc/1/cgroup:0::/init.scope\n"
	)
	for groups, want := range map[string]int{systemd: 0, systemd + "/proc/7/cgroup:0::/user.slice/session-1.scope": 7, "": 7} {
		if got := listeners(socket, owners(groups))[0].PID; got != want {
			t.Errorf("with the cgroups %q: got the PID %d, want %d", groups, got, want)
		}
	}
}
