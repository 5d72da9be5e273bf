//go:build lab

package e2e

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// etcdConfigFile moves all of etcd's flags into a configuration file.
const etcdConfigFile = `set -e; unit=/etc/systemd/system/kube-etcd.service c=/etc/kubernetes/cert
{
	sed -nE 's/^ *--((name|(data|wal)-dir|initial-[a-z-]+|[a-z-]+-urls))=([^ ]+).*/\1: "\4"/p' $unit
	for who in client peer; do
		printf '%s\n' "$who-transport-security:" "  cert-file: $c/etcd.pem" "  key-file: $c/etcd-key.pem" "  trusted-ca-file: $c/ca.pem" \
			"  client-cert-auth: true"
	done
	printf '%s\n' 'heartbeat-interval: 250' 'election-timeout: 2000'
} >/etc/etcd.conf.yml
sed -i '/^ *--/d; /^ExecStart/s, .*, --config-file /etc/etcd.conf.yml,' $unit
systemctl daemon-reload; systemctl restart kube-etcd`

// hiddenUnits puts units where a package would, one behind a copy in /etc and one behind a mask.
const hiddenUnits = `set -e; cd /etc/systemd/system
cp kube-apiserver.service /usr/lib/systemd/system
mv kube-scheduler.service /usr/lib/systemd/system
systemctl mask --now kube-scheduler`

// controlPlaneLeftovers prints the processes, keys and data that a worker must not have.
const controlPlaneLeftovers = `pidof etcd kube-apiserver kube-controller-manager kube-scheduler
find /etc /var/lib/quorate -name ca.key -o -name ca-key.pem -o -name sa.key -o -name sa-key.pem
find /var/lib/etcd /data -name member -o -name '*.wal' 2>/dev/null
find /etc -name admin.conf -o -name 'etcd-key.pem' -o -name 'encryption-config*'; true`

func (c *cluster) becomeWorkers(t *testing.T, hosts ...string) {
	t.Helper()
	c.edit(t, func(f *spec.Cluster) {
		for i, h := range f.Spec.Hosts {
			if slices.Contains(hosts, h.Name) {
				f.Spec.Hosts[i].Roles = []string{spec.RoleWorker}
			}
		}
	})
}

// areWorkers reboots former control plane nodes, and checks that each runs a new pod. kubectl is a script for the host through.
func (c *cluster) areWorkers(t *testing.T, through, kubectl string, hosts ...string) {
	t.Helper()
	c.nothingToDo(t)
	image := c.on(t, through, kubectl, "get", "deployment", "web", "-o", "jsonpath={..image}")

	for _, h := range hosts {
		c.hasNone(t, h, controlPlaneLeftovers)
		c.power(t, h, false)
		c.power(t, h, true)

		c.on(t, through, kubectl, "run", "on-"+h, "--image="+image, `--overrides={"spec": {"nodeSelector": {"kubernetes.io/hostname": "`+h+`"}}}`)
		c.on(t, through, kubectl, "wait", "--for=condition=Ready", "pod/on-"+h, "--timeout=180s")
		c.hasNone(t, h, controlPlaneLeftovers)
		if labels := c.on(t, through, kubectl, "get", "node", h, "--show-labels"); strings.Contains(labels, "control-plane") {
			t.Error(labels)
		}
	}
	c.settles(t)
}

// testAdoptDemote keeps two of three control plane nodes that kubeadm made as workers. The first attempt is killed.
func testAdoptDemote(t *testing.T, c *cluster) {
	c.adopted(t, "api.example.com:6443", "cp1", "cp2", "cp3", "w1")
	for _, h := range c.of("") {
		c.on(t, h, persistRoutes)
	}

	c.becomeWorkers(t, "cp1")
	c.plan(t).want(t, 3).says(t, "reaches the endpoint without its own API server")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Hosts[0].Roles = []string{spec.RoleControlPlane} })

	c.becomeWorkers(t, "cp2", "cp3")
	t.Log(c.plan(t).want(t, 2).says(t, "make it a worker").out)
	c.begin(t).killedAfter(t, "begin-demotion")
	c.probed(t)

	c.areWorkers(t, "cp1", adminKubectl, "cp2", "cp3")
	run(t, c.dir, "status").want(t, 0)
}

// testAdoptDemoteFirst keeps the node that kubeadm made as a worker, once others have joined its control plane.
func testAdoptDemoteFirst(t *testing.T, c *cluster) {
	c.becomeWorkers(t, "cp1")
	t.Log(c.plan(t).want(t, 2).out)
	c.probed(t)

	c.voters(t, "cp2", "cp3")
	c.areWorkers(t, "cp2", adminKubectl, "cp1")
}

// testUnitsDemote grows and restores an etcd that has a configuration file, and then keeps an adopted node and a clone as workers.
func testUnitsDemote(t *testing.T, c *cluster) {
	t.Setenv("MASTER_KUBELET", "yes")
	c.foreign(t, "binary.sh", "cp1", "cp2", "w1")
	for _, h := range []string{"cp1", "cp2"} {
		c.on(t, h, etcdConfigFile)
	}
	c.on(t, "cp2", `sed -i "s/127.0.0.1:8443/$1:6443/" /etc/kubernetes/kubelet.kubeconfig; systemctl restart kubelet`, c.address(t, "cp2"))
	c.on(t, "w1", `printf '[Service]\nExecStart=/bin/false\n' >/etc/systemd/system/kube-apiserver.service; systemctl daemon-reload`)
	c.on(t, "cp1", handKubectl, "wait", "--for=create", "node/cp1", "node/cp2")
	c.on(t, "cp1", handKubectl, "cordon", "cp1", "cp2")
	c.schedulesPod(t, "web")
	c.adoptInto(t, "The first plan is empty")

	c.joins(t, "cp3", spec.RoleControlPlane)
	c.smoothly(t, "apply")
	c.restoresUnitsInPlace(t)

	c.on(t, "cp2", hiddenUnits)
	c.becomeWorkers(t, "cp2", "cp3")
	t.Log(c.plan(t).want(t, 2).says(t, "make it a worker").out)
	c.begin(t).killedAfter(t, "begin-demotion")
	run(t, c.dir, "roll", "--dry-run", "--command", "true").want(t, 3).says(t, "to a worker is not finished")
	c.smoothly(t, "apply").says(t, "/root/.kube/config, which may contain a key", "kube-scheduler.kubeconfig, which may contain a key",
		"member: this etcd data") // from before the restore

	c.areWorkers(t, "cp1", handKubectl, "cp2", "cp3")
	c.hasNone(t, "cp2", "find /etc/systemd /usr/lib/systemd -name kube-apiserver.service -o -name kube-scheduler.service")
	c.hasNone(t, "cp1", `grep -hF -e "$1" -e "$2" /etc/etcd.conf.yml /etc/systemd/system/kube-*.service /data/k8s/kube-nginx/*.conf; true`,
		c.address(t, "cp2"), c.address(t, "cp3"))
	run(t, c.dir, "status").want(t, 0)
}
