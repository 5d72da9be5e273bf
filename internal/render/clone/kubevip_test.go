package clone

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

const kubeVIPManifest = `kind: Pod
spec:
  containers:
  - env:
    - {name: cp_enable, value: "True"}
    - {name: address, value: 192.0.2.110}
    - {name: vip_nodename, value: first.example.com}
    - {name: vip_interface, value: eth0}
    - {name: vip_servicesinterface, value: eth1}
    - {name: bgp_routerid, value: 192.0.2.11}
  volumes:
  - hostPath: {path: /etc/kubernetes/super-admin.conf}
  - hostPath: {path: /run/xtables.lock, type: FileOrCreate}
`

func TestKubeVIPAddress(t *testing.T) {
	for _, c := range []struct{ old, with, want string }{
		{"", "", "192.0.2.110"}, {"name: address", "name: vip_address", "192.0.2.110"}, {"\n", "\r\n", "192.0.2.110"},
		{"True", "false", ""}, {"cp_enable", "svc_enable", ""}, {"Pod", "[", ""},
	} {
		if got := KubeVIPAddress(strings.ReplaceAll(kubeVIPManifest, c.old, c.with)); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestKubeVIPForNewHost(t *testing.T) {
	pair := Pair{From: Host{Address: "192.0.2.11"}, To: Host{Name: "cp2", Address: "192.0.2.12"}}
	for device, want := range map[string]string{"eth0": "ens3", "lo": "lo"} {
		text, mounted, err := pair.KubeVIP([]byte(strings.ReplaceAll(kubeVIPManifest, "eth0", device)), "ens3")
		if err != nil || !slices.Equal(mounted, []string{"/etc/kubernetes/admin.conf"}) {
			t.Fatal(mounted, err)
		}
		testenv.Contains(t, strings.Join(strings.Fields(string(text)), " "), "address value: 192.0.2.110", "vip_nodename value: cp2",
			"vip_interface value: "+want, "vip_servicesinterface value: eth1", "bgp_routerid value: 192.0.2.12", "/admin.conf")
	}
}

func TestKubeVIPSettings(t *testing.T) {
	const pod = `kind: Pod
spec:
  containers: [{env: [{name: port, value: "6443"}], volumeMounts: [{name: lock, mountPath: /run/lock}, {name: conf, %s}]}]
  volumes: [{name: lock, hostPath: {path: /run/lock}}, {name: conf, hostPath: {path: %s}}]`
	for _, c := range []struct{ mount, source, want string }{
		{"mountPath: /etc/kubernetes/admin.conf", "/etc/kubernetes/super-admin.conf", "/etc/kubernetes/super-admin.conf"},
		{"mountPath: /etc/kubernetes/admin.conf, subPath: admin.conf", "/etc/kubernetes/", "/etc/kubernetes/admin.conf"},
		{"mountPath: /etc/kubernetes", "/etc/kubernetes", ""},
	} {
		if port, got := KubeVIPSettings(fmt.Sprintf(pod, c.mount, c.source)); port != "6443" || got != c.want {
			t.Errorf("%+v: got %q and %q", c, port, got)
		}
	}
}
