//go:build lab

package e2e

import (
	"errors"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/lab"
)

// adoptedFiles are the files in which no previous address may remain.
const adoptedFiles = `/etc/hosts /etc/etcd.env /etc/kubernetes/manifests /etc/kubernetes/*.conf /etc/kubernetes/*.kubeconfig
/etc/kubernetes/kubelet.env /etc/kubernetes/kubelet-config.yaml /etc/systemd/system/kube* /etc/nginx/nginx.conf
/data/k8s/kube-nginx/kube-nginx.conf`

// stillNames prints the lines of the files $2 that have the address $1, and the record of a move. A static pod may list other members at
// their previous addresses in --initial-cluster, which etcd ignores.
const stillNames = `grep -rsHwF "$1" $2 | grep -v 'etcd.yaml:.*--initial-cluster=.*,'; ls /etc/quorate/move 2>/dev/null; true`

// readdress gives hosts of an adopted cluster new addresses, also in the file, and returns the check of beforeAdoptedMove.
func (c *cluster) readdress(t *testing.T, kubectl, members string, hosts ...string) (moved func()) {
	t.Helper()
	moved = c.beforeAdoptedMove(t, kubectl, members, hosts...)
	c.renumber(t, 50, hosts...)
	c.editAddresses(t)
	c.rescan(t, hosts...)
	return moved
}

// beforeAdoptedMove returns a function that checks, after the hosts have moved, that the cluster has kept its data and its members, and
// that the previous addresses are gone. The script kubectl runs on cp1, and members on an etcd host.
func (c *cluster) beforeAdoptedMove(t *testing.T, kubectl, members string, hosts ...string) (moved func()) {
	t.Helper()
	var previous []string
	for _, h := range hosts {
		previous = append(previous, c.address(t, h))
	}
	member := slices.Concat(c.of(lab.RoleEtcd), c.controlPlanes())[0]
	ids, last := c.on(t, member, members+" | cut -d, -f1"), "before-"+previous[0]
	c.on(t, "cp1", kubectl, "create", "configmap", last)
	return func() {
		t.Helper()
		c.nothingToDo(t)
		c.on(t, "cp1", kubectl, "get", "configmap", last)
		if now := c.on(t, member, members+" | cut -d, -f1"); now != ids || ids == "" {
			t.Errorf("etcd's members were %q, and are %q", ids, now)
		}
		for _, old := range previous {
			eventually(t, old+" is not in the member list, a Node, an endpoint or a ConfigMap", func() error { // API servers' leases expire
				stored := c.on(t, member, members) + c.on(t, "cp1", kubectl, "get", "nodes,endpoints,configmaps", "-A", "-o",
					"jsonpath={range .items[*]}{.data}{.subsets}{.status.addresses}{end}")
				if found := regexp.MustCompile(`.{0,60}` + regexp.QuoteMeta(old) + `\b.{0,60}`).FindString(stored); found != "" {
					return errors.New(found)
				}
				return nil
			})
			for _, h := range c.of("") {
				c.hasNone(t, h, stillNames, old, adoptedFiles)
			}
		}
	}
}

// editAdoptedAddresses writes the current addresses into spec.adopted.addresses.
func (c *cluster) editAdoptedAddresses(t *testing.T) {
	c.edit(t, func(f *spec.Cluster) {
		if f.Spec.Adopted == nil {
			return
		}
		for h := range f.Spec.Adopted.Addresses {
			f.Spec.Adopted.Addresses[h] = c.address(t, h)
		}
	})
}

const (
	adminKubectl = `kubectl --kubeconfig=/etc/kubernetes/admin.conf --cache-dir=/run/e2e/cache "$@"`
	unitMembers  = `set -a; . /etc/etcd.env; /usr/local/bin/etcdctl member list`
	handMembers  = `/opt/k8s/bin/etcdctl member list`
	podMembers   = `cd /etc/kubernetes/pki/etcd && $(ls /usr/share/quorate/store/sha256/*/etcdctl | tail -n 1) --cacert ca.crt \
--cert peer.crt --key peer.key member list`
)

// testMoveKubeKey moves the only control plane node. Its worker stays, and knows it only by an entry in /etc/hosts.
func testMoveKubeKey(t *testing.T, c *cluster) {
	c.adoptInstalled(t, "kubekey.sh")
	before := c.containersOn(t, "w1")
	moved := c.readdress(t, adminKubectl, unitMembers, "cp1")
	t.Log(c.apply(t, "--accept-outage").want(t, 0).says(t, "its inventory still has the previous addresses", "etcd-backup.sh").out)
	moved()
	c.survived(t, "cp1", "w1", before)
	c.podsWork(t, "cp1", "w1")
	c.on(t, "w1", `! systemctl is-active -q quorate-lb && ss -Htnp dst "$1:6443" | grep -q kube-proxy`, c.address(t, "cp1"))
}

// testMoveKubespray moves three control plane nodes and a worker at once, and kills apply on the way.
func testMoveKubespray(t *testing.T, c *cluster) {
	c.foreign(t, "kubespray.sh", c.of("")...)
	c.adopt(t)
	before := c.workloadOf(t, "cp1", "w1")
	moved := c.readdress(t, adminKubectl, unitMembers, c.of("")...)
	c.begin(t, "--accept-outage").killedAfter(t, "update-peer")
	if r := c.apply(t).want(t, 0); strings.Contains(r.out, "apiserver.crt") {
		t.Errorf("an API server's certificate still has a previous address:\n%s", r.out)
	}
	moved()
	c.podsWork(t, "cp1", "cp2", "cp3", "w1")
	if after := c.workloadOf(t, "cp1", "w1"); after != before {
		t.Errorf("the workload on w1 restarted: %s, was %s", after, before)
	}
}

// handwrittenWithWorkload adopts a cluster of hand-written units, and starts the Deployment web.
func (c *cluster) handwrittenWithWorkload(t *testing.T) {
	c.foreign(t, "binary.sh")
	c.adoptInto(t)
	c.settles(t) // its controllers keep restarting until the API server is ready
	c.startWeb(t, handKubectl)
}

func (c *cluster) startWeb(t *testing.T, kubectl string) {
	image := c.on(t, "w1", `PATH=$PATH:/opt/k8s/bin; ctr -n k8s.io images ls -q | grep /pause: | head -n 1`)
	c.on(t, "cp1", kubectl, "create", "deployment", "web", "--image="+image)
	c.on(t, "cp1", kubectl, "rollout", "status", "deployment/web")
}

// testMoveUnits moves a cluster of hand-written units: one control plane node of three, and then all hosts at once.
func testMoveUnits(t *testing.T, c *cluster) {
	c.handwrittenWithWorkload(t)
	before := c.on(t, "w1", "pidof pause")
	for _, hosts := range [][]string{{"cp2"}, c.of("")} {
		moved := c.readdress(t, handKubectl, handMembers, hosts...)
		if len(hosts) > 1 {
			c.plan(t).want(t, 3).says(t, "spec.adopted.addresses.cp2 still has its previous address")
		}
		c.editAdoptedAddresses(t)
		t.Log(c.apply(t, "--accept-outage").want(t, 0).out)
		moved()
		c.on(t, "cp1", handKubectl, "logs", "deployment/web")
	}
	if after := c.on(t, "w1", "pidof pause"); after != before {
		t.Errorf("the workload's processes were %s, and are %s", before, after)
	}
}

// testMoveEndpoint moves the only control plane node of a kubeadm cluster whose controlPlaneEndpoint is its address. The worker stays.
func testMoveEndpoint(t *testing.T, c *cluster) {
	t.Setenv("ENDPOINT", c.address(t, "cp1")+":6443")
	c.foreign(t, "kubeadm.sh", "cp1", "w1")
	c.adopt(t)
	before, old := c.containersOn(t, "w1"), c.address(t, "cp1")
	c.saveWithKeys(t, "earlier.db")
	moved := c.readdress(t, adminKubectl, podMembers, "cp1")
	c.plan(t).want(t, 3).says(t, "spec.controlPlaneEndpoint still has its previous address")
	endpoint := c.address(t, "cp1") + ":6443"
	c.edit(t, func(f *spec.Cluster) { f.Spec.ControlPlaneEndpoint = endpoint })
	t.Log(c.apply(t, "--accept-outage").want(t, 0).out)
	moved()
	c.survived(t, "cp1", "w1", before)
	c.byHand(t, "logs", "deployment/web")
	eventually(t, "kube-proxy on w1 uses the new endpoint", func() error {
		_, err := c.try(t.Context(), "w1", `ss -Htnp dst "$1" | grep -q kube-proxy`, endpoint)
		return err
	})
	c.restoreFromBeforeMove(t, "earlier.db", old)
}

// restoreFromBeforeMove restores a snapshot in which cp1 has its previous address. The workload on w1 has got a new sandbox since.
func (c *cluster) restoreFromBeforeMove(t *testing.T, snapshot, previous string) {
	t.Helper()
	c.on(t, "w1", `crictl stopp $(crictl pods -q --label app=web --state ready)`)
	c.awaitScript(t, "the workload has a new sandbox", "w1", `crictl pods -q --label app=web --state ready | grep .`)
	r := run(t, c.dir, "etcd", "restore", snapshot, "--yes", "-f", c.File).want(t, 0)
	t.Log(r.out)
	maps := c.byHand(t, "get", "configmaps", "-A", "-o", "jsonpath={.items[*].data}")
	if found := regexp.MustCompile(`.{0,60}` + regexp.QuoteMeta(previous) + `\b.{0,60}`).FindString(maps); found != "" {
		t.Fatalf("a ConfigMap has %s again: %s", previous, found)
	}
	r.says(t, "sandboxes", "default/web-")
	c.byHand(t, "-n", "kube-system", "rollout", "status", "daemonset/kube-proxy")
	for _, h := range []string{"cp1", "w1"} {
		c.awaitScript(t, "kube-proxy reaches the API", h, `ss -Htnp state established dst "$1" | grep -q kube-proxy`,
			net.JoinHostPort(c.address(t, "cp1"), "6443"))
	}
	c.nothingToDo(t)
}

// testMoveDedicatedEtcd moves the control plane node and two of three dedicated etcd hosts at once.
func testMoveDedicatedEtcd(t *testing.T, c *cluster) {
	t.Setenv("ETCD_HOSTS", "etcd1 etcd2 etcd3")
	c.foreign(t, "kubekey.sh", "cp1", "w1")
	c.adopt(t)
	before := c.containersOn(t, "w1")
	moved := c.readdress(t, adminKubectl, unitMembers, "cp1", "etcd1", "etcd2")
	c.editAdoptedAddresses(t)
	t.Log(c.apply(t, "--accept-outage").want(t, 0).says(t, "redirect etcd's peer traffic").out)
	moved()
	c.survived(t, "cp1", "w1", before)
	c.podsWork(t, "cp1", "w1")
}

// testMoveUnmanagedEtcd moves the only control plane node of a cluster whose etcd quorate does not manage.
func testMoveUnmanagedEtcd(t *testing.T, c *cluster) {
	const members = `cd /etc/etcd/pki && $(ls /usr/share/quorate/store/sha256/*/etcdctl | tail -n 1) --cacert ca.crt --cert server.crt \
--key server.key --endpoints "$(grep -o 'https://[0-9.]*:2379' /etc/systemd/system/etcd.service | head -n 1)" member list`
	t.Setenv("ETCD", "etcd1")
	c.adopted(t, "api.example.com:6443", "cp1", "w1")
	before, etcd := c.containersOn(t, "w1"), c.on(t, "etcd1", "pidof etcd")
	moved := c.readdress(t, adminKubectl, members, "cp1")
	t.Log(c.apply(t, "--accept-outage").want(t, 0).out)
	moved()
	c.survived(t, "cp1", "w1", before)
	c.byHand(t, "logs", "deployment/web")
	c.on(t, "etcd1", `[ "$(pidof etcd)" = "$1" ]`, etcd)
}

// adoptedInTurn moves three adopted control plane nodes and a worker under traffic, while they have both addresses. It calls meanwhile
// before it removes the previous ones.
func (c *cluster) adoptedInTurn(t *testing.T, kubectl, members string, meanwhile func()) {
	hosts := append(c.controlPlanes(), "w1")
	workload := func() string {
		return c.on(t, "cp1", kubectl, "get", "pods", "-l", "app=web", "-o", "jsonpath={.items[*].status.containerStatuses[*].containerID}")
	}
	moved, before := c.beforeAdoptedMove(t, kubectl, members, hosts...), workload()
	removePrevious := c.addAddresses(t, "--accept-new") // no earlier apply has recorded the previous addresses
	t.Log(c.plan(t).want(t, 2).says(t, "risk: exposed").out)
	r := c.begin(t, "--probe")
	r.asPlanned(t)
	steps(r.seen).inOrder(t, "begin-move w1", "finish-move w1")
	noLostWrite(t, r.report)
	c.uninterrupted(t, r.report)
	c.nothingToDo(t)
	meanwhile()
	removePrevious()
	c.begin(t).asPlanned(t)
	moved()
	c.on(t, "cp1", kubectl, "logs", "deployment/web")
	if after := workload(); after != before || before == "" {
		t.Errorf("the workload's containers were %q, and are %q", before, after)
	}
}

// testMoveAdoptedInTurn has kubeadm's static pods behind an external HAProxy, and kubelets without --node-ip.
func testMoveAdoptedInTurn(t *testing.T, c *cluster) {
	for _, h := range c.of("") { // stands in for DNS
		c.on(t, h, `echo "$1 api.example.com" >>/etc/hosts`, c.address(t, "lb1"))
	}
	settings := strings.TrimSuffix(careful, " on-marked-down shutdown-sessions") // that would reset the requests of a stopping server
	c.standsOutside(t, "lb1", settings)
	c.adopted(t, "api.example.com:8443", "cp1", "cp2", "cp3", "w1")
	c.adoptedInTurn(t, adminKubectl, podMembers, func() { c.standsOutside(t, "lb1", settings) })
}

// testMoveKubesprayInTurn has API servers that list all etcd members, and an nginx on the worker.
func testMoveKubesprayInTurn(t *testing.T, c *cluster) {
	c.foreign(t, "kubespray.sh", c.of("")...)
	c.adopt(t)
	c.startWeb(t, adminKubectl)
	c.adoptedInTurn(t, adminKubectl, unitMembers, func() {})
	c.kubectlOn(t, "cp1", "delete", "deployment", "web", "--cascade=foreground") // the stand-in's Service selects its pod, which serves nothing
	c.podsWork(t, "cp1", "cp2", "cp3", "w1")
}

// testMoveUnitsInTurn first makes the API servers listen on all addresses, which quorate requires.
func testMoveUnitsInTurn(t *testing.T, c *cluster) {
	c.handwrittenWithWorkload(t)
	for _, h := range c.controlPlanes() {
		c.on(t, h, `sed -i 's/--bind-address=[0-9.]*/--bind-address=0.0.0.0/' /etc/systemd/system/kube-apiserver.service
systemctl daemon-reload; systemctl kill -s KILL kube-apiserver; systemctl restart kube-apiserver`)
		c.settles(t)
	}
	c.adoptedInTurn(t, handKubectl, handMembers, func() {})
}
