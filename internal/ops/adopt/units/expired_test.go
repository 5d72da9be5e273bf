package units

import (
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestStoppedKubeletAndRuntimeAreListed(t *testing.T) {
	const systemctl = `failing_units() { echo kubelet kubelet.service /opt/kubelet; }
unit() { printf 'ExecStart={ path=%s ; argv[]=%s --log-path=/x }\nId=%s.service\nUnitFileState=%s\n\n' "$2" "$2" "$1" "$3"; }
systemctl() {
	case $* in
	list-units*inactive*) echo kubelet.service loaded inactive dead ;;
	*Id,ExecStart,UnitFileState*)
		unit kubelet /opt/kubelet enabled; unit docker /usr/bin/dockerd-current enabled
		unit containerd /usr/bin/containerd disabled; unit etcd /opt/etcd enabled ;;
	esac
}
inventory() { :; }
`
	script := strings.NewReplacer("/proc/sys/", "/proc/sys/", "/proc/", t.TempDir()+"/").Replace(unitsScript)
	reply, err := host.Query(t.Context(), host.Local("local"),
		host.Script{Text: systemctl + service.UnitFiles + service.DockershimFunctions + script})
	testenv.Check(t, err)

	const want = "dockerd 0 docker.service /usr/bin/dockerd-current\nkubelet 0 kubelet.service /opt/kubelet"
	if got := strings.TrimSpace(reply.Text("running")); got != want {
		t.Errorf("listed:\n%s", got)
	}
}

func TestStoppedUnitsCountOnNodesWithExpiredCertificates(t *testing.T) {
	for _, tc := range []struct {
		name          string
		expired, node bool
		want          []string
	}{
		{"an expired node", true, true, []string{"dockerd", "kubelet"}},
		{"a former node", true, false, nil},
		{"valid certificates", false, true, nil},
	} {
		h := Host{addresses: []string{"10.0.0.21"}, now: until.Add(-time.Hour), Certs: []Certificate{{Until: until}},
			Services: []Service{{Component: "dockerd", Unit: "docker", fails: true}, {Component: "kubelet", Unit: "kubelet", fails: true}}}
		if tc.expired {
			h.now = until.Add(time.Hour)
		}
		c := Cluster{Hosts: []Host{h}, Version: "v1.17.2"}
		if tc.node {
			c.Nodes = map[string]string{"10.0.0.21": "w1"}
		}

		c.dropLeftovers()
		c.findStoppedDockershims()

		kept := lists.Map(c.Hosts[0].Services, func(s Service) string { return s.Component })
		if !slices.Equal(kept, tc.want) || c.Hosts[0].runs(model.Containerd) != (tc.want != nil) {
			t.Errorf("%s: kept %q, and a runtime: %t", tc.name, kept, c.Hosts[0].runs(model.Containerd))
		}
	}
}
