package component_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
)

func builtin(self string) component.Inputs {
	in := componenttest.Prod(self)
	in.Spec.LoadBalancer.Kind, in.EtcdCluster, in.BalancerSum = spec.BuiltinBalancer, "cdf818194e3a8c32", "0123"
	return in
}

func TestBalancer(t *testing.T) {
	for _, self := range []string{"cp1", "w1"} {
		s := mustRender(t, component.Balancer, builtin(self))
		var got strings.Builder
		for _, f := range s.Rendered() {
			fmt.Fprintf(&got, "==> %s\n%s", f.Path, f.Content)
		}
		componenttest.Golden(t, "quorate-lb."+self+".txt", got.String())
		file, err := config.Parse(s.Rendered()[0].Content)
		if err != nil {
			t.Fatal(err)
		}
		if file.Stamp != s.Stamp() {
			t.Errorf("it would tell the stamp %q, not %q", file.Stamp, s.Stamp())
		}
	}
}

// The API server's flags do not change when hosts are added or removed.
func TestAPIServerKeepsItsRoute(t *testing.T) {
	three := builtin("cp1")
	one := builtin("cp1")
	one.EtcdMembers, one.APIServers = one.EtcdMembers[:1], one.APIServers[:1]
	a := mustRender(t, component.APIServer, three)
	b := mustRender(t, component.APIServer, one)
	if a.Stamp() != b.Stamp() {
		t.Error("another set of etcd members restarts the API server")
	}
	if !strings.Contains(a.Unit, "--etcd-servers=https://127.0.0.1:2378") || !strings.Contains(a.Unit, "quorate-lb.service") {
		t.Errorf("it does not ask the way to etcd, or is not ordered after it:\n%s", a.Unit)
	}
}

// The unit must change with the binary, so that a new build takes over from the old one.
func TestBalancerKnowsItsBinary(t *testing.T) {
	a, b := builtin("w1"), builtin("w1")
	b.BalancerSum = "4567"
	sa, _ := component.Balancer(a)
	sb, _ := component.Balancer(b)
	if sa.Stamp() == sb.Stamp() {
		t.Error("a new program changes nothing")
	}
}

// With many nodes, health checks are less frequent. A few more nodes change nothing.
func TestBalancerManyNodes(t *testing.T) {
	interval := func(nodes int) string {
		in := builtin("w1")
		for len(in.Nodes) < nodes {
			in.Nodes = append(in.Nodes, topology.Node{Name: fmt.Sprint("n", len(in.Nodes)), Worker: true})
		}
		s := mustRender(t, component.Balancer, in)
		f, err := config.Parse(s.Rendered()[0].Content)
		if err != nil {
			t.Fatal(err)
		}
		return f.Ways[0].Interval().String()
	}
	if a, b, c := interval(4), interval(50), interval(999); a != "250ms" || b != "250ms" || c != "5s" {
		t.Errorf("4 nodes: %s, 50: %s, 999: %s", a, b, c)
	}
}

// With external etcd, there may be no peer report when an API server loses etcd.
func TestCutOffIsPromised(t *testing.T) {
	beside, apart := builtin("cp1"), builtin("cp1")
	apart.EtcdMembers = []topology.Node{{Name: "e1", Address: "10.0.0.31", Etcd: true}}
	apart.APIServers = []topology.Node{{Name: "cp1", Address: "10.0.0.11", ControlPlane: true}}
	for _, at := range []struct {
		in   component.Inputs
		told bool
		want time.Duration
	}{{beside, true, time.Second}, {apart, false, 5250 * time.Millisecond}} {
		if on, err := component.FailoverTimesOf(at.in); err != nil || on.Told != at.told || on.CutOff != at.want {
			t.Errorf("%+v, %v; want %t, %v", on, err, at.told, at.want)
		}
	}
}
