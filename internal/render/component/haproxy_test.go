package component_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/lb/lint"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
	"quorate.dev/quorate/internal/util/testenv"
)

// twoBalancers returns the inputs for the second of two load balancers, in front of three API servers.
func twoBalancers(change func(*spec.LoadBalancer)) component.Inputs {
	lb := spec.LoadBalancer{Kind: spec.HAProxyBalancer, VIP: &spec.VIP{Address: "192.0.2.100/24"}}
	change(&lb)
	file := spec.Default(&spec.Cluster{Spec: spec.Spec{LoadBalancer: lb, ControlPlaneEndpoint: "api.t.example:6443"}}, "/")
	in := component.Inputs{Cluster: "t", Spec: file.Spec, Layout: layout.Systemd(), Interface: "ens3"}
	for _, n := range []topology.Node{{Name: "cp2", Address: "192.0.2.12"}, {Name: "cp1", Address: "192.0.2.11"},
		{Name: "cp3", Address: "192.0.2.13"}} {
		n.ControlPlane = true
		in.APIServers = append(in.APIServers, n)
	}
	in.LoadBalancers = []topology.Node{{Name: "lb1", Address: "192.0.2.41", LoadBalancer: true},
		{Name: "lb2", Address: "192.0.2.42", LoadBalancer: true}}
	in.Self = in.LoadBalancers[1]
	return in
}

// rendered returns a service's configuration, with its stamp filled in.
func rendered(s service.Service) string { return string(s.Rendered()[0].Content) }

// The rendered HAProxy and Keepalived configurations pass the checks of doctor lb.
func TestSharedBalancer(t *testing.T) {
	known := lint.Known{Addresses: map[string]string{"cp1": "192.0.2.11", "cp2": "192.0.2.12", "cp3": "192.0.2.13"}, Port: "6443"}
	secret := filepath.Join(t.TempDir(), "vrrp")
	for name, change := range map[string]func(*spec.LoadBalancer){
		"defaults": func(*spec.LoadBalancer) {},
		"options": func(lb *spec.LoadBalancer) {
			lb.VIP.PasswordFile, lb.VIP.Preempt, lb.VIP.VRID, lb.VIP.Interface = secret, true, 7, "bond0.12"
			lb.HAProxy = &spec.HAProxy{Balance: "source", ServerMaxConnections: 250, ServerMaxQueue: 256, StatsAdmin: true, IdleMinutes: 10}
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := twoBalancers(change)
			in.VRRPPassword = "Pass1"
			s := mustRender(t, component.HAProxy, in)
			k := mustRender(t, component.Keepalived, in)
			for kind, text := range map[string]string{"haproxy": rendered(s), "keepalived": rendered(k)} {
				f, err := lint.Lint(kind, []byte(text), known)
				if err != nil || f.Kind != kind || len(f.Findings) > 0 || kind == "haproxy" && !f.Leads {
					t.Errorf("%+v, %v", f, err)
				}
				componenttest.Golden(t, kind+"."+name+".txt", text)
			}
			componenttest.Golden(t, "kube-haproxy.lb2.txt", string(s.Rendered()[1].Content))
			componenttest.Golden(t, "kube-keepalived."+name+".txt", string(k.Rendered()[1].Content))
		})
	}
}

// card returns a network interface of this machine that VRRP can use.
func card(t *testing.T) string {
	all, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range all {
		if i.Flags&net.FlagLoopback == 0 && i.Flags&net.FlagUp != 0 && i.Flags&net.FlagMulticast != 0 {
			return i.Name
		}
	}
	testenv.Missing(t, "a network interface other than loopback")
	return ""
}

// The real binaries accept the rendered configurations.
func TestSharedBalancerIsValid(t *testing.T) {
	in := twoBalancers(func(lb *spec.LoadBalancer) { lb.VIP.Interface = card(t) })
	dir := t.TempDir()
	in.Layout.HAProxy.Run = dir
	in.Layout.PKI.CA.Cert = filepath.Join(dir, "ca.crt")
	shared := pkitest.Keys(t)
	testenv.WriteFile(t, in.Layout.PKI.CA.Cert, shared.CA.Cert, 0o600)
	s := mustRender(t, component.HAProxy, in)
	k := mustRender(t, component.Keepalived, in)
	for binary, text := range map[string]string{"haproxy": rendered(s), "keepalived": rendered(k)} {
		path := testenv.Binary(t, binary)
		file := filepath.Join(dir, binary)
		if binary == "haproxy" { // its user comes with the distribution's package
			text = strings.NewReplacer("  user haproxy\n", "", "  group haproxy\n", "").Replace(text)
		}
		testenv.WriteFile(t, file, text, 0o600)
		cmd := exec.Command(path, "-c", "-f", file)
		if binary == "keepalived" {
			check := k.Verify[1] // sh -c SCRIPT NAME PROGRAM FILE
			cmd = exec.Command(check[0], append(check[1:4:4], path, file)...)
		}
		cmd.Env = append(os.Environ(), "QUORATE_STATS_USER=u", "QUORATE_STATS_PASSWORD=p")
		if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "[WARNING]") {
			t.Errorf("%s: %v\n%s", binary, err, out)
		}
		wrong := strings.NewReplacer("leastconn", "fastest", "virtual_router_id 51", "virtual_router_id 5100").Replace(text)
		testenv.WriteFile(t, file, wrong, 0o600)
		again := exec.Command(cmd.Path, cmd.Args[1:]...)
		again.Env = cmd.Env
		if out, err := again.CombinedOutput(); err == nil || len(out) == 0 {
			t.Errorf("%s takes what is wrong, or does not say why: %v %q", binary, err, out)
		}
	}
}

// Adding or removing a load balancer changes the peers of the others. Adding or removing an API server changes only HAProxy.
func TestSharedBalancerChanges(t *testing.T) {
	stamps := func(in component.Inputs) (string, string) {
		s := mustRender(t, component.HAProxy, in)
		k := mustRender(t, component.Keepalived, in)
		return s.Stamp(), k.Stamp()
	}
	was := twoBalancers(func(*spec.LoadBalancer) {})
	h, k := stamps(was)
	more := was
	more.LoadBalancers = append(more.LoadBalancers[:2:2], topology.Node{Name: "lb3", Address: "192.0.2.43"})
	if h2, k2 := stamps(more); h2 == h || k2 == k {
		t.Error("another load balancer: HAProxy or Keepalived did not change")
	}
	alone := was
	alone.LoadBalancers = was.LoadBalancers[1:]
	if s := mustRender(t, component.HAProxy, alone); strings.Contains(rendered(s), "balancers") {
		t.Error("the only load balancer asks others")
	}
	fewer := was
	fewer.APIServers = was.APIServers[:2]
	if h2, k2 := stamps(fewer); h2 == h || k2 != k {
		t.Error("an API server less: Keepalived changed, or HAProxy did not")
	}
	if on := component.Table[model.HAProxy].On; !on(was) {
		t.Error("a host with the role load-balancer runs no HAProxy")
	}
}
