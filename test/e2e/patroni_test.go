//go:build lab

package e2e

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/apt"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

// PostgreSQL with Patroni, on three nodes that kubeadm made and that are both control plane and worker.
var (
	patroniOutdated = hosts(3, 0).on(upgradeFrom).then(adoptedBehindBuiltin).then(withPatroni)
	// A later step that runs alone skips the upgrade.
	patroniUpgraded = patroniOutdated.on(upgradeTo)
)

// adoptedBehindBuiltin adopts a cluster whose endpoint is cp1, and gives it one that survives the loss of any node.
func adoptedBehindBuiltin(t *testing.T, c *cluster) {
	const former = "api.example.com:6443"
	c.shared = c.adopted(t, former, c.of("")...)
	for _, h := range c.of("") {
		c.on(t, h, persistRoutes)
	}

	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint = c.shared
		f.Spec.FormerEndpoints = []string{former}
		f.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.BuiltinBalancer}
	})
	c.converge(t)

	c.edit(t, func(f *spec.Cluster) { f.Spec.FormerEndpoints = nil })
	c.converge(t)
}

const postgresVolume = `---
apiVersion: v1
kind: PersistentVolume
metadata: {name: postgres-%[1]s}
spec:
  storageClassName: local
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Gi}
  local: {path: /srv/postgres}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%[1]s]}]}]}}
`

func withPatroni(t *testing.T, c *cluster) {
	image := file(t, patroniImage(t))
	for _, h := range c.of("") {
		c.pipe(t, h, image, `ctr -n k8s.io images import --local -`)
		c.on(t, h, `install -d -o 999 -g 999 /srv/postgres`)
		c.create(t, "cp1", fmt.Sprintf(postgresVolume, h))
	}
	c.create(t, "cp1", strings.ReplaceAll(file(t, "testdata/patroni.yaml"), "@SERVES@", primaryOrStreaming))

	_, err := c.replicaOn(t, c.awaitPrimary(t)).query("create table written (id integer primary key)")
	testenv.Check(t, err)
}

// patroniImage returns the path of the image archive, which is built once for each version of its script.
func patroniImage(t *testing.T) string {
	const script = "testdata/patroni.sh"
	cache, err := os.UserCacheDir()
	testenv.Check(t, err)

	archive := filepath.Join(cache, "quorate", "patroni", host.Sum(testenv.ReadFile(t, script))[:12]+".tar")
	inFolder(t, ".", script, archive, apt.Mirror("/etc/apt", "bookworm"))
	return archive
}

// withPatroniBudget runs a scenario with a PodDisruptionBudget that allows one replica to be down.
func withPatroniBudget(scenario func(*testing.T, *cluster)) func(*testing.T, *cluster) {
	return func(t *testing.T, c *cluster) {
		c.kubectl(t, "cp1", "create", "pdb", "postgres", "--selector=app=postgres", "--max-unavailable=1")
		c.awaitKubectl(t, "the budget allows an eviction", "cp1", "wait", "pdb/postgres", "--for=jsonpath={.status.disruptionsAllowed}=1")

		scenario(t, c)

		c.kubectl(t, "cp1", "delete", "pdb", "postgres")
	}
}

// testPatroniRoll reboots every node.
func testPatroniRoll(t *testing.T, c *cluster) {
	patience *= 2 // one command waits for three replicas in turn; the fixture restores the limit
	c.patroniSurvives(t, "quorate roll", func() { c.rollReboots(t, c.of("")) })

	c.cordonedAre(t, "")
	c.nothingToDo(t)
}

// testPatroniUpgrade upgrades by one minor version, which drains every node.
func testPatroniUpgrade(t *testing.T, c *cluster) {
	patience *= 2 // as in testPatroniRoll
	fetchVersion(t, upgradeTo)
	c.version(t, upgradeTo)

	c.patroniSurvives(t, "upgrade", func() { c.apply(t).want(t, 0) })

	c.runsVersion(t, "cp1", upgradeTo)
	c.cordonedAre(t, "")
	c.nothingToDo(t)
}

// testPatroniRenew renews the certificates of etcd and the control plane on every node.
func testPatroniRenew(t *testing.T, c *cluster) {
	const dir = "/etc/kubernetes/"
	soon := time.Now().AddDate(0, 0, 5)
	due := func(cert *x509.Certificate) {
		cert.NotBefore = soon.AddDate(-1, 0, 0)
		cert.NotAfter = soon
	}
	cas := c.authorities(t)
	for _, h := range c.of("") {
		c.redate(t, h, cas, due, dir+"pki", dir+"admin.conf", dir+"controller-manager.conf", dir+"scheduler.conf")
	}

	c.patroniSurvives(t, "renewal", func() { c.apply(t).want(t, 0) })

	for _, h := range c.of("") {
		if end := pkitest.Parse(t, []byte(c.on(t, h, `cat "$1"`, dir+"pki/apiserver.crt"))).NotAfter; !end.After(soon) {
			t.Errorf("the API server's certificate on %s still expires on %s", h, end)
		}
	}
	c.nothingToDo(t)
}

// testPatroniAPILoss kills an API server that the primary's Patroni uses, and keeps it down for longer than the leader's lock lasts.
func testPatroniAPILoss(t *testing.T, c *cluster) {
	const manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml"
	lost := c.apiServerOfReplica(t, c.awaitPrimary(t))

	c.patroniSurvives(t, "loss of the API server on "+lost, func() {
		c.on(t, lost, `pid=$(pidof kube-apiserver) && mv "$1" /root && kill -KILL $pid`, manifest)
		time.Sleep(patroniFailover)

		c.on(t, lost, `mv /root/kube-apiserver.yaml "$1"`, manifest)
		c.awaitScript(t, "the API server is back", lost, `curl -skf -m 5 https://127.0.0.1:6443/readyz`)
	})

	c.nodesReady(t, "cp1", c.of("")...)
	c.settles(t)
}

// apiServerOfReplica returns a host to whose API server the replica on a node is connected.
func (c *cluster) apiServerOfReplica(t *testing.T, node string) string {
	pod := c.kubectl(t, node, "get", "pods", "-l", "app=postgres", "--field-selector=spec.nodeName="+node,
		"-o", "jsonpath={.items[0].status.podIP}")
	connections := c.on(t, node, `conntrack -L -p tcp --state ESTABLISHED --orig-src "$1" --dport 443`, pod)

	server, found := lists.Find(c.of(""), func(h string) bool { return strings.Contains(connections, "src="+c.address(t, h)+" ") })
	if !found {
		t.Fatalf("the replica on %s is not connected to an API server:\n%s", node, connections)
	}
	return server
}

// testPatroniFigures reboots every node with quorate, and then with a serial loop, which may take down more than one replica.
func testPatroniFigures(t *testing.T, c *cluster) {
	testPatroniRoll(t, c)

	c.underPostgresWrites(t, "serial loop", func() {
		for _, h := range c.of("") {
			c.drainAndReboot(t, without(c.of(""), h)[0], h)
		}
	})
}
