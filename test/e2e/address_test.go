//go:build lab

package e2e

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/lists"
)

// inLab returns an address with the length of the lab's prefix.
func inLab(a netip.Addr) netip.Prefix {
	return netip.PrefixFrom(a, map[bool]int{true: 24, false: 64}[a.Is4()])
}

// setAddresses gives a host exactly these addresses, also after a reboot. The scenario uses the last one from then on.
func (c *cluster) setAddresses(t *testing.T, host string, all ...netip.Addr) {
	t.Helper()
	c.setPrefixes(t, host, lists.Map(all, inLab)...)
}

func (c *cluster) setPrefixes(t *testing.T, host string, prefixes ...netip.Prefix) {
	t.Helper()
	lines, all := "", lists.Map(prefixes, netip.Prefix.Addr)
	for _, p := range prefixes {
		lines += fmt.Sprintf(`Address=%s\n`, p)
	}
	c.on(t, host, `sed -i "/^Address=/d; s|^Gateway=|$1&|" /etc/systemd/network/10-lab.network; networkctl reload`, lines)
	eventually(t, host+" has its addresses", func() error {
		_, err := c.try(t.Context(), host, `has=$(ip -o address show dev host0 scope global -tentative | grep -v '\.\(99\|100\)/')
[ "$(echo "$has" | wc -l)" = $# ] && for a; do echo "$has" | grep -qF " $a/" || exit 1; done`, strings.Fields(strings.Trim(fmt.Sprint(all), "[]"))...)
		return err
	})
	c.Hosts[slices.IndexFunc(c.Hosts, func(h lab.Host) bool { return h.Name == host })].Address = all[len(all)-1]
	neighbours := []string{c.Gateway().String()}
	for _, h := range c.of("") {
		neighbours = append(neighbours, c.address(t, h))
	}
	// Its ARP requests correct their caches, in case another host has had the address.
	c.on(t, host, `ip neigh flush dev host0; for a; do bash -c 'echo >/dev/udp/$0/9' "$a" 2>/dev/null || true; done`, neighbours...)
}

// shifted returns a host's address, and one that is higher by n.
func (c *cluster) shifted(t *testing.T, host string, n int) (old, shifted netip.Addr) {
	old = netip.MustParseAddr(c.address(t, host))
	b := old.AsSlice()
	b[len(b)-1] += byte(n)
	shifted, _ = netip.AddrFromSlice(b)
	return old, shifted
}

// renumber replaces the hosts' addresses with ones that are higher by n.
func (c *cluster) renumber(t *testing.T, n int, hosts ...string) {
	t.Helper()
	for _, h := range hosts {
		_, address := c.shifted(t, h, n)
		c.setAddresses(t, h, address)
	}
}

// editAddresses writes the hosts' current addresses into the cluster file.
func (c *cluster) editAddresses(t *testing.T) {
	t.Helper()
	c.edit(t, func(f *spec.Cluster) {
		for i, h := range f.Spec.Hosts {
			f.Spec.Hosts[i].Address, f.Spec.Hosts[i].InternalAddress = c.address(t, h.Name), ""
		}
	})
}

// beforeMoves starts a workload, and returns a function that checks that the cluster has only changed its addresses since.
func (c *cluster) beforeMoves(t *testing.T) (unchanged func()) {
	pods(t, c)
	state := func() string {
		return c.on(t, "cp1", etcdctl+" | cut -d, -f1,3", "member", "list") + "\n" + c.kubectl(t, "w1", "get", "pods", "-l", "app", "-o",
			"jsonpath={.items[*].status.containerStatuses[*].containerID}") + "\n" + c.kubectl(t, "w1", "get", "service", "web", "-o",
			"jsonpath={.metadata.uid}")
	}
	was := state()
	return func() {
		t.Helper()
		c.nothingToDo(t)
		if is := state(); is != was {
			t.Errorf("members, containers and objects were\n%s\nand are\n%s", was, is)
		}
		c.oneEtcd(t, c.etcdHosts()...)
		peers := c.on(t, "cp1", etcdctl+" | cut -d, -f4", "member", "list")
		for _, h := range c.etcdHosts() {
			if !strings.Contains(strings.ReplaceAll(peers, "]", ""), c.address(t, h)+":2380") {
				t.Errorf("%s is not among the peer URLs %s", h, peers)
			}
			c.on(t, h, `! nft list tables | grep redirect && ! ls /etc/quorate/move 2>/dev/null`)
		}
		c.endpoints(t, "w1", c.controlPlanes()...)
		eventually(t, "a pod reaches another by the Service's name", func() error { return c.reach(t, "w2") })
		c.kubectl(t, "w2", "logs", "once")
	}
}

func (c *cluster) etcdHosts() []string { return append(c.controlPlanes(), c.of(lab.RoleEtcd)...) }

// moveAll changes all addresses at once, and applies the file.
func (c *cluster) moveAll(t *testing.T, edit func(*spec.Cluster)) {
	c.kubectl(t, "w1", "create", "configmap", "last-write")
	c.renumber(t, 100, c.of("")...)
	c.editAddresses(t)
	c.edit(t, edit)
	begun, r := time.Now(), c.begin(t)
	eventually(t, "the last write can be read through a worker", func() error {
		_, err := c.tryKubectl(t, "w1", "--request-timeout=1s", "get", "configmap", "last-write")
		return err
	})
	back := time.Since(begun)
	r.asPlanned(t)
	t.Logf("apply takes %.1f s", time.Since(begun).Seconds())
	c.measured(t, "until the API is back", back, time.Minute)
}

// addAddresses gives all nodes a second address, and puts it into the file. It returns a function that removes the first addresses.
// The flags are for an apply that must be blocked.
func (c *cluster) addAddresses(t *testing.T, flags ...string) (removePrevious func()) {
	hosts, added := append(c.controlPlanes(), c.workers()...), map[string]netip.Prefix{}
	for _, h := range hosts {
		old, address := c.shifted(t, h, 40)
		added[h] = netip.PrefixFrom(address, inLab(address).Bits()-1) // in another subnet, it is not a secondary address
		c.setPrefixes(t, h, inLab(old), added[h])
	}
	c.editAddresses(t)
	c.editAdoptedAddresses(t)
	c.rescan(t, "w1") // the clients connect through it
	if added["w1"].Addr().Is4() {
		c.apply(t, flags...).want(t, 3).says(t, "from its previous address")
	}
	for _, h := range hosts { // as if the new addresses were on a link of their own
		for _, other := range without(hosts, h) {
			c.on(t, h, `ip route replace "$1" dev host0 src "$2"`, c.address(t, other), c.address(t, h))
		}
	}
	return func() {
		for _, h := range hosts {
			c.setPrefixes(t, h, added[h])
		}
	}
}

// moveInTurn gives all hosts a second address, applies the file once under traffic, and then removes the first addresses.
func (c *cluster) moveInTurn(t *testing.T) {
	removePrevious := c.addAddresses(t)
	cl := c.startClients(t)
	c.begin(t).asPlanned(t)
	c.nothingToDo(t)
	report, _ := cl.stop(t)
	if t.Logf("%d of %d requests failed", report.Failures, report.Requests); report.Failures > 0 {
		t.Errorf("requests failed while the hosts moved: %v", report.Errors)
	}
	removePrevious()
	c.oneEtcd(t, c.etcdHosts()...)
	c.begin(t).asPlanned(t)
}

func withVIPAndTunnel(t *testing.T, c *cluster) {
	c.behindVIP(t, spec.BuiltinBalancer)
	c.edit(t, func(f *spec.Cluster) { f.Spec.Network.Tunnel = true })
}

// withEveryRole has a dedicated etcd host as the third member, and a load balancer host that holds the virtual IP.
func withEveryRole(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) { f.Spec.Etcd.Topology = spec.TopologyStacked })
	c.behindVIP(t, spec.BuiltinBalancer)
}

// testMoveInTurn changes all addresses while the previous ones still work, which clients must not notice.
func testMoveInTurn(t *testing.T, c *cluster) {
	unchanged := c.beforeMoves(t)
	c.moveInTurn(t)
	unchanged()
	if c.load(t).Spec.LoadBalancer.VIP == nil {
		return
	}
	if holders := c.holders(t); len(holders) != 1 {
		t.Errorf("the virtual IP is held by %q", holders)
	}
}

// withVIPOfItsOwn gives the virtual IP no subnet. Otherwise it would become the primary address there once a host's previous one is gone.
func withVIPOfItsOwn(t *testing.T, c *cluster) {
	withVIPAndTunnel(t, c)
	c.edit(t, func(f *spec.Cluster) { f.Spec.LoadBalancer.VIP.Address = c.vip() + "/32" })
}

// testMoveAll changes every address of a cluster at once, including its virtual IP, and then changes that back.
func testMoveAll(t *testing.T, c *cluster) {
	unchanged := c.beforeMoves(t)
	vip := netip.MustParseAddr(c.vip()).Prev().String()
	c.moveAll(t, func(f *spec.Cluster) { f.Spec.LoadBalancer.VIP.Address = vip + "/24" })
	unchanged()
	c.on(t, "w1", `curl -sS --fail -m 5 --cacert /etc/kubernetes/pki/ca.crt "https://$1:8443/readyz"`, vip)
	if old := c.holders(t); len(old) > 0 {
		t.Errorf("%v still hold the previous virtual IP", old)
	}

	t.Log("only the virtual IP changes")
	c.edit(t, func(f *spec.Cluster) { f.Spec.LoadBalancer.VIP.Address = c.vip() + "/24" })
	c.begin(t).asPlanned(t)
	unchanged()
	c.on(t, "w1", `curl -sS --fail -m 5 --cacert /etc/kubernetes/pki/ca.crt "https://$1:8443/readyz"`, c.vip())
}

// testMoveSingle changes the address of the only control plane node, while its workers keep theirs.
func testMoveSingle(t *testing.T, c *cluster) {
	unchanged := c.beforeMoves(t)
	c.kubectl(t, "w1", "create", "configmap", "last-write")
	c.renumber(t, 100, "cp1")
	c.editAddresses(t)
	c.apply(t, "--accept-outage").want(t, 0)
	unchanged()
	c.kubectl(t, "w1", "get", "configmap", "last-write")
}

// testMoveKubeadm changes every address at once with static pods.
func testMoveKubeadm(t *testing.T, c *cluster) {
	unchanged := c.beforeMoves(t)
	c.moveAll(t, func(*spec.Cluster) {})
	unchanged()
	for _, h := range c.controlPlanes() { // the probes and annotations have followed
		c.on(t, h, `[ "$(grep -cF "$1" /etc/kubernetes/manifests/kube-apiserver.yaml)" -ge 5 ]`, c.address(t, h))
	}
}

// watchLeaders returns a function that waits until the leading controller manager and scheduler have exited, as they do some seconds
// after etcd has lost quorum. A plan from before that cannot show that they are started again.
func (c *cluster) watchLeaders(t *testing.T) (awaitExit func()) {
	processes := func(unit string) []string {
		return lists.Map(c.controlPlanes(), func(h string) string { return c.on(t, h, `systemctl show --value -p MainPID "$1"`, unit) })
	}
	before := map[string][]string{}
	for _, unit := range []string{"kube-controller-manager", "kube-scheduler"} {
		before[unit] = processes(unit)
	}

	return func() {
		for unit, pids := range before {
			eventually(t, "the leading "+unit+" has exited", func() error {
				if slices.Equal(processes(unit), pids) {
					return fmt.Errorf("its processes are still %v", pids)
				}
				return nil
			})
		}
	}
}

// testMoveSwap moves one member of three unnoticed, and gives its address to a worker. Then two members swap addresses.
func testMoveSwap(t *testing.T, c *cluster) {
	unchanged := c.beforeMoves(t)
	old, address := c.shifted(t, "cp2", 40)
	c.setAddresses(t, "cp2", address)
	eventually(t, "cp2 connects from its new address", func() error {
		_, err := c.try(t.Context(), "cp1", `ss -Htn state established sport = :6443 | grep -F "$1"`, address.String())
		return err
	})
	run(t, c.dir, "doctor", "-f", c.File).want(t, 1).says(t, fmt.Sprintf("change cp2's address from %s to %s", old, address))
	c.setAddresses(t, "w2", old)
	c.editAddresses(t)
	c.rescan(t, "w2")
	c.apply(t, "--accept-new").want(t, 0).says(t, "risk: safe") // cp2's key is no longer recorded for its previous address
	unchanged()

	other := netip.MustParseAddr(c.address(t, "etcd1"))
	c.kubectl(t, "w1", "create", "configmap", "before-swap")
	awaitLeadersExit := c.watchLeaders(t)
	c.setAddresses(t, "cp2", other)
	c.setAddresses(t, "etcd1", address)
	c.rescan(t, "cp2", "etcd1")
	c.apply(t).want(t, 3).says(t, "is etcd1, not cp2")
	c.editAddresses(t)
	awaitLeadersExit()
	c.begin(t).asPlanned(t)
	unchanged()
	c.kubectl(t, "w1", "get", "configmap", "before-swap")
}

// testMoveTroubles moves all members. apply is killed and they reboot while the redirect is in place. Then two of
// the three move again.
func testMoveTroubles(t *testing.T, c *cluster) {
	unchanged := c.beforeMoves(t)
	c.kubectl(t, "w1", "create", "configmap", "before-reboot")
	c.renumber(t, 110, append(c.etcdHosts(), c.of(lab.RoleLoadBalancer)...)...)
	c.editAddresses(t)
	r := c.begin(t)
	if !r.until(func(ev engine.Event) bool { return ev.Kind == engine.StepRun && ev.Step.Kind == "run-etcd" }) {
		t.Fatalf("etcd was not started\n%s", timeline(r.seen))
	}
	first := r.seen[len(r.seen)-1].Step.Host
	r.kill()
	r.end()
	c.on(t, string(first), `nft list table ip quorate_redirect`)
	for _, h := range c.etcdHosts() {
		c.on(t, h, `touch /run/before; systemd-run -q --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot --force`)
	}
	for _, h := range c.etcdHosts() {
		eventually(t, h+" has rebooted", func() error {
			_, err := c.try(t.Context(), h, `[ ! -e /run/before ] && systemctl is-active -q ssh`)
			return err
		})
	}
	c.apply(t).want(t, 0).says(t, "redirect etcd's peer traffic")
	unchanged()
	c.kubectl(t, "w1", "get", "configmap", "before-reboot")
	c.on(t, "w1", `curl -sS --fail -m 5 --cacert /etc/kubernetes/pki/ca.crt "https://$1:8443/readyz"`, c.vip())

	c.kubectl(t, "w1", "create", "configmap", "before-two")
	c.renumber(t, 5, "cp1", "etcd1")
	c.editAddresses(t)
	c.apply(t).want(t, 0).says(t, "redirect etcd's peer traffic")
	unchanged()
	c.kubectl(t, "w1", "get", "configmap", "before-two")
}

// rescan records the hosts' keys for their addresses, in place of those of the machines that had them before.
func (c *cluster) rescan(t *testing.T, hosts ...string) {
	t.Helper()
	text, err := os.ReadFile(c.Known)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	for _, h := range hosts {
		address := c.address(t, h)
		lines = slices.DeleteFunc(lines, func(l string) bool { return strings.HasPrefix(l, address+" ") })
		lines = append(lines, address+" "+c.on(t, h, `ssh-keygen -yf /etc/ssh/ssh_host_ed25519_key`))
	}
	if err := os.WriteFile(c.Known, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// testMoveAdopted changes both addresses of a kubeadm cluster without an endpoint, whose clients use the control plane node's address.
func testMoveAdopted(t *testing.T, c *cluster) {
	before, old := c.containersOn(t, "w1"), c.address(t, "cp1")
	c.saveWithKeys(t, "earlier.db")
	c.renumber(t, 100, "cp1", "w1")
	c.editAddresses(t)
	c.apply(t, "--accept-new").want(t, 3).says(t, "--accept-outage")
	c.apply(t, "--accept-outage").want(t, 0)
	c.nothingToDo(t)
	c.survived(t, "cp1", "w1", before)
	c.byHand(t, "logs", "deployment/web")
	for _, h := range []string{"cp1", "w1"} {
		c.on(t, h, `! grep -rlwF "$1" /etc/kubernetes/manifests /etc/kubernetes/*.conf`, old)
	}
	if maps := c.byHand(t, "get", "configmaps", "-A", "-o", "yaml"); strings.Contains(strings.ReplaceAll(maps, "]", ""), old+":") {
		t.Errorf("a ConfigMap still has %s", old)
	}
	c.restoreFromBeforeMove(t, "earlier.db", old)
}

var everyRole = hosts(2, 2, "--etcd", "1", "--load-balancers", "1").then(withEveryRole).created()
