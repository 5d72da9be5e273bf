package main

import (
	"bufio"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"quorate.dev/quorate/internal/lb/admin"
	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/failover"
	"quorate.dev/quorate/internal/lb/lbtest"
	"quorate.dev/quorate/internal/lb/viptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// The hosts of a serviceNet.
const (
	pod = iota
	node
	cp1
	cp2
)

// serviceNet has a pod, its node and two API servers. The node's own rules, like a kube-proxy that has not noticed a failure, send
// every connection to the Service to cp1.
type serviceNet struct {
	*viptest.Net
	t                *testing.T
	service          netip.AddrPort
	servers          map[int]*lbtest.Server
	source           net.Addr // of new connections; nil for any
	log              string
	balancer, second *exec.Cmd
}

func newServiceNet(t *testing.T, service string) *serviceNet {
	t.Parallel() // it mostly waits
	viptest.Require(t)
	testenv.Binary(t, "nft")
	hosts, err := viptest.New(4)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { hosts.Close() })
	dir := t.TempDir()
	n := &serviceNet{Net: hosts, t: t, service: netip.MustParseAddrPort(service), servers: map[int]*lbtest.Server{}, log: dir + "/log"}
	certs, err := lbtest.NewCertificates(dir)
	n.check(err)
	way := config.Way{Name: "api", Listen: []string{"127.0.0.1:8443"}, Service: service,
		Check: config.Check{Kind: config.KindReadyz, CA: certs.CA, ServerName: "127.0.0.1"}}
	for i, name := range map[int]string{cp1: "cp1", cp2: "cp2"} {
		n.servers[i], err = lbtest.NewServer(name, certs, nil)
		n.check(err)
		n.servers[i].Stop()
		n.servers[i].Address = netip.AddrPortFrom(n.address(i), 6443).String()
		n.check(n.In(i, func() error { return n.servers[i].Start(nil) }))
		t.Cleanup(n.servers[i].Stop)
		way.Backends = append(way.Backends, config.Backend{Name: name, Address: n.servers[i].Address})
	}
	n.route()
	text, err := config.File{Ways: []config.Way{way}}.WithDefaults().Marshal()
	n.check(err)
	path := filepath.Join(dir, "lb.yaml")
	n.check(os.WriteFile(path, text, 0o600))
	n.balancer, n.second = n.start("-config", path, "-leaving", path+".leaving"), n.start("-config", path, "-failover")
	n.until("both servers are ready", func() bool { h := n.health(); return len(h.Out) == 0 && h.Service.State == failover.Standby })
	return n
}

func (n *serviceNet) address(host int) netip.Addr {
	if n.service.Addr().Is4() {
		return n.Address(host)
	}
	return n.Address6(host)
}

func (n *serviceNet) route() {
	family := map[bool]string{true: "ip", false: "ip6"}[n.service.Addr().Is4()]
	dnat := fmt.Sprintf("%s daddr %s tcp dport 443 dnat to %s", family, n.service.Addr(), n.servers[cp1].Address)
	// As with most pod networks, the pod is on a bridge, which changes how the kernel sends a reset if it has br_netfilter.
	namespace, err := n.Command(pod, "ip", "netns", "identify").Output()
	n.check(err)
	for _, command := range []string{"link add cni0 up type bridge", "link add veth0 type veth peer name pod0 netns " + string(namespace),
		"link set veth0 up master cni0", "address add 10.244.0.1/24 dev cni0", "address add fd44::1/64 dev cni0 nodad"} {
		n.run(node, "ip", command)
	}
	for _, command := range []string{"link set eth0 down", "link set pod0 up", "address add 10.244.0.2/24 dev pod0",
		"address add fd44::2/64 dev pod0 nodad", "route add default via 10.244.0.1", "route add default via fd44::1"} {
		n.run(pod, "ip", command)
	}
	n.run(node, "sysctl", "-qew", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1", "net.bridge.bridge-nf-call-iptables=1",
		"net.bridge.bridge-nf-call-ip6tables=1")
	n.run(node, "nft", fmt.Sprintf(`table %s proxy { chain a { type nat hook prerouting priority -100; %s; }; chain b { type nat hook output
		priority -100; %[2]s; }; chain c { type nat hook postrouting priority 100; ct status dnat masquerade; }; }`, family, dnat))
	n.check(n.IP(node, "route", "add", n.service.Addr().String(), "dev", viptest.Interface))
}

func (n *serviceNet) run(host int, args ...string) {
	n.t.Helper()
	testenv.Run(n.t, n.Command(host, strings.Fields(strings.Join(args, " "))...))
}

func (n *serviceNet) start(args ...string) *exec.Cmd {
	self, err := os.Executable()
	n.check(err)
	log, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	n.check(err)
	defer log.Close()
	cmd := n.Command(node, append([]string{self}, args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "QUORATE_LB_TEST=1"), log, log
	n.check(cmd.Start())
	n.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	return cmd
}

func (n *serviceNet) check(err error) {
	n.t.Helper()
	if err != nil {
		log, _ := os.ReadFile(n.log)
		n.t.Fatalf("%v\n%s", err, log)
	}
}

func (n *serviceNet) until(what string, f func() bool) {
	n.t.Helper()
	for end := time.Now().Add(patience); !f(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			n.check(fmt.Errorf("not within %s: %s", patience, what))
		}
	}
}

// patience is a timeout that only a failing test reaches. Without the failover, the awaited events never happen.
const patience = 30 * time.Second

func (n *serviceNet) dial(from int, address string) (c net.Conn, err error) {
	dialer := net.Dialer{Timeout: patience, LocalAddr: n.source, KeepAlive: -1} // a keepalive would reveal the failure without any help
	err = n.In(from, func() error { c, err = dialer.Dial("tcp", address); return err })
	return c, err
}

func get(c net.Conn, path string) ([]byte, error) {
	_ = c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: test\r\n\r\n", path)
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(response.Body)
}

func (n *serviceNet) health() admin.Health {
	h := admin.Health{Service: &failover.Status{}}
	if c, err := n.dial(node, "127.0.0.1:9440"); err == nil {
		defer c.Close()
		body, _ := get(c, "/healthz")
		_ = json.Unmarshal(body, &h)
	}
	return h
}

// connect opens a connection to the Service, and returns the name of the server that responds.
func (n *serviceNet) connect(from int) (net.Conn, string) {
	n.t.Helper()
	plain, err := n.dial(from, n.service.String())
	n.check(err)
	n.t.Cleanup(func() { plain.Close() })
	c := tls.Client(plain, &tls.Config{InsecureSkipVerify: true})
	who, err := get(c, "/who")
	n.check(err)
	return c, string(who)
}

func (n *serviceNet) reaches(want string) bool {
	_, who := n.connect(pod)
	return who == want
}

func (n *serviceNet) await(state string) {
	n.t.Helper()
	n.until("the failover is "+state, func() bool { return n.health().Service.State == state })
}

func (n *serviceNet) awaitReset(c net.Conn) {
	n.t.Helper()
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		n.check(fmt.Errorf("the connection from %s was not reset: %w", c.LocalAddr(), err))
	}
}

// Connections that send nothing, like a watch, are reset. New ones reach the other server, until the first is back.
func TestServiceFailover(t *testing.T) {
	faults := map[string]func(n *serviceNet) (undo func()){
		"silent": func(n *serviceNet) func() { n.check(n.Unplug(cp1, false)); return func() { n.check(n.Plug(cp1)) } },
		"hung":   func(n *serviceNet) func() { n.servers[cp1].Hang(); return n.servers[cp1].Wake },
	}
	for _, service := range []string{"10.96.0.1:443", "[fd96::1]:443"} {
		for name, fail := range faults {
			t.Run(name+" "+service, func(t *testing.T) {
				n := newServiceNet(t, service)
				ofPod, _ := n.connect(pod)
				ofNode, _ := n.connect(node)
				undo, begun := fail(n), time.Now()
				n.awaitReset(ofPod)
				n.awaitReset(ofNode)
				t.Logf("reset after %s", time.Since(begun))
				if _, who := n.connect(node); who != "cp2" || !n.reaches("cp2") {
					t.Errorf("a new connection did not reach cp2")
				}
				redirected, _ := n.connect(pod)
				undo()
				n.until("connections reach cp1 again", func() bool { return n.reaches("cp1") })
				if who, err := get(redirected, "/who"); string(who) != "cp2" {
					t.Errorf("the redirected connection ended with the failover: %q, %v", who, err)
				}
			})
		}
	}
}

// A connection that was being opened when the server went silent does not fail.
func TestServiceFailoverDuringHandshake(t *testing.T) {
	n := newServiceNet(t, "10.96.0.1:443")
	n.check(n.Unplug(cp1, false))
	if !n.reaches("cp2") {
		t.Error("it did not reach cp2")
	}
}

// The node still tracks a connection that it has reset. A new one from the same port must not be taken for it.
func TestServiceFailoverFromSamePort(t *testing.T) {
	for _, service := range []string{"10.96.0.1:443", "[fd96::1]:443"} {
		for name, from := range map[string]int{"pod": pod, "node": node} {
			t.Run(name+" "+service, func(t *testing.T) {
				n := newServiceNet(t, service)
				n.run(node, "sysctl -w net.netfilter.nf_conntrack_tcp_timeout_close=600") // older kernels keep it as established
				old, _ := n.connect(from)

				n.check(n.Unplug(cp1, false))
				n.awaitReset(old)
				old.Close()

				n.source = old.LocalAddr()
				if _, who := n.connect(from); who != "cp2" {
					t.Errorf("the new connection reached %s", who)
				}
			})
		}
	}
}

// A connection that goes to a silent server while a firewall has deleted the table is redirected once the table is back.
func TestServiceFailoverAfterFirewallReload(t *testing.T) {
	n := newServiceNet(t, "10.96.0.1:443")
	old, _ := n.connect(pod)
	n.check(n.Unplug(cp1, false))
	n.awaitReset(old)
	time.Sleep(4 * failover.Hold) // for the sweeps that follow a failure

	n.check(n.second.Process.Signal(syscall.SIGSTOP))
	n.run(node, "nft delete table ip", failover.Table)
	time.AfterFunc(failover.Hold, func() { _ = n.second.Process.Signal(syscall.SIGCONT) })

	if !n.reaches("cp2") {
		t.Error("it did not reach cp2")
	}
}

// A server that is shutting down gets no new connections, but finishes its work on the open ones.
func TestServiceKeepsConnectionsToUnreadyServer(t *testing.T) {
	n := newServiceNet(t, "10.96.0.1:443")
	open, _ := n.connect(pod)
	n.servers[cp1].Readyz.Store(http.StatusInternalServerError)
	n.await(failover.Active)
	n.run(node, "nft delete table ip", failover.Table) // as a firewall does when it reloads
	n.until("the table is back", func() bool { return n.reaches("cp2") })
	for end := time.Now().Add(4 * time.Second); time.Now().Before(end); time.Sleep(200 * time.Millisecond) { // beyond the grace period
		if who, err := get(open, "/who"); string(who) != "cp1" || !n.reaches("cp2") {
			t.Fatalf("the open connection has %q, %v; or a new one did not reach cp2", who, err)
		}
	}
}

func TestServiceFailsOpen(t *testing.T) {
	for name, fail := range map[string]func(n *serviceNet) error{
		"balancer killed": func(n *serviceNet) error { return n.balancer.Process.Kill() },
		"balancer hung":   func(n *serviceNet) error { return n.balancer.Process.Signal(syscall.SIGSTOP) },
		"failover killed": func(n *serviceNet) error { defer n.await(failover.Off); return n.second.Process.Kill() },
		"failover hung":   func(n *serviceNet) error { return n.second.Process.Signal(syscall.SIGSTOP) },
		"none is ready":   func(n *serviceNet) error { n.servers[cp2].Readyz.Store(http.StatusInternalServerError); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			n := newServiceNet(t, "10.96.0.1:443")
			// Simulate a false alarm: drop only the load balancer's own health checks.
			n.run(node, "nft", "table ip wrong { chain a { type filter hook output priority 0; ip daddr", n.Address(cp1).String(),
				"tcp dport 6443 drop; }; }")
			n.await(failover.Active)
			if !n.reaches("cp2") {
				t.Error("a new connection did not reach cp2")
			}
			n.check(fail(n))
			n.until("connections reach cp1 again", func() bool { return n.reaches("cp1") })
		})
	}
}
