package component_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
	"quorate.dev/quorate/internal/util/testenv"
)

func doorContext(self int) component.Inputs {
	nodes := []topology.Node{
		{Name: "cp2", Address: "10.0.0.12", ControlPlane: true},
		{Name: "cp1", Address: "10.0.0.11", ControlPlane: true},
		{Name: "cp3", Address: "fd00::13", ControlPlane: true},
		{Name: "w1", Address: "10.0.0.21", Worker: true},
	}
	return component.Inputs{Cluster: "prod", Layout: lay, Spec: spec.Spec{ControlPlaneEndpoint: "api.prod.internal:8443"},
		Self: nodes[self], Nodes: nodes, APIServers: nodes[:3]}
}

func TestFrontDoor(t *testing.T) {
	for name, self := range map[string]int{"cp1": 1, "w1": 3} {
		s := mustRender(t, component.Nginx, doorContext(self))
		var got strings.Builder
		for _, f := range s.Rendered() {
			got.WriteString("==> " + f.Path + "\n" + string(f.Content))
		}
		componenttest.Golden(t, "kube-nginx."+name+".txt", got.String())
	}
}

// The order of the nodes must not matter, or it would cause needless reloads.
func TestFrontDoorIsOrdered(t *testing.T) {
	a, b := doorContext(1), doorContext(1)
	b.APIServers = []topology.Node{a.APIServers[2], a.APIServers[0], a.APIServers[1]}
	sa, _ := component.Nginx(a)
	sb, _ := component.Nginx(b)
	if sa.Stamp() != sb.Stamp() {
		t.Error("the stamp depends on the order of the API servers")
	}
}

func TestFrontDoorRefusals(t *testing.T) {
	port, none, bad := doorContext(1), doorContext(3), doorContext(3)
	port.Spec.ControlPlaneEndpoint = "api.prod.internal:6443"
	none.APIServers = nil
	bad.Spec.ControlPlaneEndpoint = "api.prod.internal"
	for _, in := range []component.Inputs{port, none, bad} {
		if _, err := component.Nginx(in); err == nil || !strings.Contains(err.Error(), in.Self.Name) {
			t.Errorf("%q with %d API servers: error %v", in.Spec.ControlPlaneEndpoint, len(in.APIServers), err)
		}
	}
	port.Self = port.Nodes[3] // a worker has no API server of its own
	if _, err := component.Nginx(port); err != nil {
		t.Error(err)
	}
}

// The real nginx accepts the staged configuration.
func TestNginxAccepts(t *testing.T) {
	testenv.Root(t)
	s := mustRender(t, component.Nginx, doorContext(3))
	stage(t, s)
}

func stage(t *testing.T, s service.Service) {
	dir := t.TempDir()
	for _, f := range s.Rendered() {
		testenv.CreateFile(t, dir+f.Path, f.Content, 0o644)
	}
	for _, v := range s.Verify {
		var args []string
		for _, a := range v[1:] {
			args = append(args, strings.ReplaceAll(a, "{}", dir))
		}
		out, err := exec.Command(testenv.Binary(t, v[0]), args...).CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v\n%s", strings.Join(v, " "), err, out)
		} else if len(out) > 0 {
			t.Logf("%s: %s", v[0], out)
		}
	}
}

func hostsBlock(c component.Inputs) string {
	return topology.HostsBlock(c.Spec.ControlPlaneEndpoint, c.EndpointResolvesTo(), c.Nodes)
}

func TestHosts(t *testing.T) {
	block := hostsBlock(doorContext(1))
	want := "# BEGIN quorate\n127.0.0.1 api.prod.internal\n10.0.0.11 cp1\n10.0.0.12 cp2\nfd00::13 cp3\n10.0.0.21 w1\n# END quorate\n"
	if block != want {
		t.Errorf("block:\n%s", block)
	}
	mine := "127.0.0.1 localhost\n# mine\n"
	const begin, named, end = "# kubekey hosts BEGIN\n10.0.0.11 cp1\n", "10.0.0.11 api.prod.internal\n", "# kubekey hosts END\n"
	for _, c := range []struct{ name, old, block, want string }{
		{"named in another tool's block", mine + begin + named + end, block, mine + block + begin + named + end},
		{"inside another tool's block", mine + begin + block + named + end, block, mine + block + begin + named + end},
		{"after another tool's block", begin + end + named + begin + end, block, begin + end + block + named + begin + end},
		{"after a mark without an end", begin + named, block, begin + block + named},
		{"new file", "", block, block},
		{"added", mine, block, mine + block},
		{"no final newline", "127.0.0.1 localhost", block, "127.0.0.1 localhost\n" + block},
		{"unchanged", mine + block + "::1 x\n", block, mine + block + "::1 x\n"},
		{"replaced in place", mine + "# BEGIN quorate\nold\n# END quorate\n::1 x\n", block, mine + block + "::1 x\n"},
		{"removed", mine + block, "", mine},
		{"twice", block + mine + block, block, block + mine},
		{"named before", mine + "10.0.0.9 api.prod.internal lb\n" + block, block, mine + block + "10.0.0.9 api.prod.internal lb\n"},
		{"named after", mine + block + "10.0.0.9 api.prod.internal\n", block, mine + block + "10.0.0.9 api.prod.internal\n"},
		{"no end", "# BEGIN quorate\n" + mine, block, block + mine},
	} {
		if got := topology.MergeHosts(c.old, c.block); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", c.name, got, c.want)
		}
	}
	address := doorContext(1)
	address.Spec.ControlPlaneEndpoint = "10.0.0.100:8443"
	if strings.Contains(hostsBlock(address), "127.0.0.1") {
		t.Error("an address needs no name")
	}
}

// Each kind of load balancer serves former endpoints in addition to the current one, except those with the API servers' port.
func TestFormerEndpoints(t *testing.T) {
	in := componenttest.Prod("cp1")
	in.Spec.FormerEndpoints = []string{"k8s.example.com:6443", "old.prod.internal:9443", "older.prod.internal:8443"}
	nginx := mustRender(t, component.Nginx, in)
	in.Spec.LoadBalancer.Kind, in.EtcdCluster = spec.BuiltinBalancer, "cdf818194e3a8c32"
	own := mustRender(t, component.Balancer, in)
	for _, s := range []service.Service{nginx, own} {
		text := regexp.MustCompile(`witness: .*`).ReplaceAllString(string(s.Files[0].Content), "")
		for _, at := range []string{"127.0.0.1:8443", "10.0.0.11:8443", "127.0.0.1:9443", "10.0.0.11:9443"} {
			if strings.Count(text, at) != 1 {
				t.Errorf("%s listens not once on %s:\n%s", s.Name, at, text)
			}
		}
	}
	hosts := topology.HostsBlock(in.Spec.ControlPlaneEndpoint, layout.Loopback, nil, in.Former()...)
	for name, to := range map[string]string{"api.prod.internal": layout.Loopback, "old.prod.internal": layout.Loopback,
		"older.prod.internal": layout.Loopback, "k8s.example.com": ""} {
		if got := topology.Resolve(hosts, name); got != to {
			t.Errorf("%s leads to %q, want %q", name, got, to)
		}
	}
}
