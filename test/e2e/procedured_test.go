//go:build lab

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
)

// These targets from docs/measurements.md are logged, not asserted, because the length of an outage depends on the machine.
const (
	targetVIP = time.Second // for the builtin load balancer
	targetAPI = 3 * time.Second
)

// testProcedureD runs the failover test that HAProxy and Keepalived guides end with. It stops the load balancer on the holder of the
// virtual IP, powers off a load balancer, a control plane node and a worker at once, and powers them on again.
func testProcedureD(t *testing.T, c *cluster) { procedureD(t, c, spec.BuiltinBalancer) }

func testProcedureDHAProxy(t *testing.T, c *cluster) { procedureD(t, c, spec.HAProxyBalancer) }

// procedure is the cluster of testProcedureD. The host outside is not part of it: it serves the volume and runs the clients.
type procedure struct {
	*cluster
	kind, outside string
	through       string // a worker that stays up
}

func procedureD(t *testing.T, c *cluster, kind string) {
	p := &procedure{cluster: c, kind: kind}
	p.outside, p.through = p.of(lab.RoleEtcd)[0], p.workers()[0]
	p.edit(t, func(f *spec.Cluster) {
		f.Spec.Etcd.Topology = "stacked"
		f.Spec.Hosts = slices.DeleteFunc(f.Spec.Hosts, func(h spec.Host) bool { return h.Name == p.outside })
	})
	p.behindVIP(t, kind)
	p.converge(t)
	p.steady(t)
	p.share(t)
	from := p.workers()[2]
	p.deploy(t, from)
	p.stopped(t)
	p.triple(t, from)
}

// steady waits until etcd, the nodes and the load balancers are healthy.
func (p *procedure) steady(t *testing.T) {
	t.Helper()
	p.oneEtcd(t, p.controlPlanes()...)
	p.nodesReady(t, p.through, append(p.controlPlanes(), p.workers()...)...)
	for _, lb := range p.of(lab.RoleLoadBalancer) {
		p.rotates(t, lb, p.controlPlanes()...)
	}
}

// stopped stops the load balancer on the holder of the virtual IP, and repairs it with apply.
func (p *procedure) stopped(t *testing.T) {
	owner := p.holder(t)
	t.Logf("%s stops on %s", p.unit(), owner)
	m := p.measure(t)
	begun := time.Now()
	p.on(t, owner, `systemctl stop "$1"`, p.unit())
	p.moved(t, owner)
	p.kubectlByAddress(t)
	m.stop(t, p, begun, "balancer stopped")
	p.plan(t).says(t, owner)
	p.converge(t)
	if now := p.holder(t); now == owner { // there is no preemption, but on a slow machine the other host may release it
		t.Logf("%s has the address again", owner)
	}
	p.steady(t)
}

// triple powers off the holder of the virtual IP, the node of the etcd leader and the worker with the pod, and powers them on again.
func (p *procedure) triple(t *testing.T, from string) {
	dead := []string{p.holder(t), p.leader(t), from}
	t.Log("the power is taken from ", dead)
	m := p.measure(t)
	begun := time.Now()
	p.powers(t, false, dead...)
	p.moved(t, dead[0])
	p.kubectlByAddress(t)
	p.rotates(t, without(p.of(lab.RoleLoadBalancer), dead[0])[0], without(p.controlPlanes(), dead[1])...)
	t.Logf("%s is out of rotation %.1f s after the fault, at the latest", dead[1], time.Since(begun).Seconds())
	p.kubectl(t, p.through, "create", "configmap", "while-three-are-away")
	m.stop(t, p, begun, "three hosts off")
	run(t, p.dir, "status", "-f", p.File).says(t, dead...)
	p.counted(t, from)

	t.Log("the power is back")
	owner := p.holder(t)
	m = p.measure(t)
	begun = time.Now()
	p.powers(t, true, dead...)
	p.steady(t)
	p.onePod(t)
	t.Log(p.plan(t).out)
	p.settles(t)
	t.Logf("all is steady %.1f s after the return", time.Since(begun).Seconds())
	m.stop(t, p, begun, "three hosts back")
	if now := p.holder(t); now != owner {
		t.Logf("%s has the address: %s gave it up meanwhile", now, owner)
	}
	p.counted(t, from)
}

// powers powers several hosts on or off concurrently.
func (p *procedure) powers(t *testing.T, on bool, hosts ...string) {
	t.Helper()
	var wg sync.WaitGroup
	errs := make([]error, len(hosts))
	for i, h := range hosts {
		wg.Go(func() {
			if on {
				errs[i] = p.PowerOn(t.Context(), h)
			} else {
				errs[i] = p.PowerOff(t.Context(), h, true)
			}
		})
	}
	wg.Wait()
	for i, err := range errs {
		if err != nil {
			t.Fatalf("%s: %v", hosts[i], err)
		}
	}
}

// unit returns the name of the load balancer's systemd unit.
func (p *procedure) unit() string {
	if p.kind == spec.BuiltinBalancer {
		return "quorate-lb"
	}
	return "kube-haproxy"
}

// kubectlByAddress queries the virtual IP directly, because on a node the endpoint's name may resolve to the node-local load balancer.
func (p *procedure) kubectlByAddress(t *testing.T) {
	t.Helper()
	p.kubectl(t, p.through, "--server=https://"+p.vip()+":8443", "--tls-server-name=api."+p.Name+".lab", "get", "nodes")
}

// rotates polls until a load balancer reports exactly these API servers as ready backends.
func (p *procedure) rotates(t *testing.T, lb string, want ...string) {
	t.Helper()
	port := layout.Systemd().HAProxy.HealthPort
	script := `curl -sS -m 5 "http://127.0.0.1:$1/servers;csv" | awk -F, '$1 == "apiservers" && $2 != "BACKEND" && $18 ~ /^UP/ { print $2 }'`
	if p.kind == spec.BuiltinBalancer {
		port = layout.Systemd().Balancer.HealthPort
		script = `curl -sS -m 5 "http://127.0.0.1:$1/metrics" |
			sed -n 's/^quorate_lb_backend_state{backend="\([^"]*\)",state="ready",way="api"} 1$/\1/p'`
	}
	eventually(t, fmt.Sprintf("%s leads to %v", lb, want), func() error {
		out, err := p.try(t.Context(), lb, script, port)
		if err == nil && !same(strings.Fields(out), want) {
			err = fmt.Errorf("it leads to %q", out)
		}
		return err
	})
}
