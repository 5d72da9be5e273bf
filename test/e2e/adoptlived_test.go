//go:build lab

package e2e

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// The clusters in this file have the workloads and the manual changes that come with years of use.

// lookalikes is a pod whose programs are called etcd and kube-apiserver, like those of a database or a virtual cluster.
const lookalikes = `apiVersion: v1
kind: Pod
metadata: {name: "%[1]s-%[2]t", namespace: kube-system, labels: {app: lookalike}}
spec:
  nodeName: %[1]s
  hostNetwork: %[2]t
  volumes: [{name: app, hostPath: {path: /srv/app}}]
  containers:
  - {name: etcd, image: "%[3]s", command: [/app/etcd, --name=app, --data-dir=/data], volumeMounts: [{name: app, mountPath: /app}]}
  - name: kube-apiserver
    image: "%[3]s"
    command: [/app/kube-apiserver, "--etcd-servers=https://192.0.2.9:2379", --secure-port=5443]
    volumeMounts: [{name: app, mountPath: /app}]
`

// runLookalikes starts that pod on each host, once on the pod network and once on the host's. Its etcdctl records that it was run.
func (c *cluster) runLookalikes(t *testing.T, hosts ...string) {
	t.Helper()
	for _, h := range hosts {
		c.on(t, h, `mkdir /srv/app && cd /srv/app && cp "/proc/$(pidof -s pause)/exe" etcd && cp etcd kube-apiserver &&
printf '#!/bin/sh\ntouch /run/ran; exit 1\n' >etcdctl && chmod +x etcdctl && cp etcdctl etcdutl`)
		for _, hostNetwork := range []bool{false, true} {
			c.on(t, "cp1", `echo "$1" | kubectl --kubeconfig=/etc/kubernetes/admin.conf create -f -`,
				fmt.Sprintf(lookalikes, h, hostNetwork, pauseImage()))
		}
	}
	c.byHand(t, "-n", "kube-system", "wait", "pods", "-l", "app=lookalike", "--for=condition=Ready", "--timeout=50s")
}

// testAdoptWorkloadEtcd has such pods on every node. quorate must not take them for the control plane, stop them or run their programs.
func testAdoptWorkloadEtcd(t *testing.T, c *cluster) {
	c.runLookalikes(t, "cp1", "w1")
	c.adopt(t)
	for _, h := range c.load(t).Spec.Hosts {
		if slices.Contains(h.Roles, spec.RoleControlPlane) != (h.Name == "cp1") {
			t.Fatalf("%s has the roles %v", h.Name, h.Roles)
		}
	}
	run(t, c.dir, "etcd", "snapshot", "save", "-f", c.File).want(t, 0)
	c.on(t, "cp1", `! test -e /run/ran`)

	c.growsBehindBuiltin(t)
	c.converge(t)
	c.networked(t, "cp1", "cp2", "w1")
	c.runLookalikes(t, "cp2")
	c.nothingToDo(t)
	const etcdPID = `ss -Hltnp "sport = :2379" | grep -o -m 1 'pid=[0-9]*'`
	before := c.on(t, "cp2", etcdPID)
	c.edit(t, func(f *spec.Cluster) { f.Spec.PKI.CADays = 4000 })
	run(t, c.dir, "rotate", "ca", "--extend", "--yes", "--accept-outage", "-f", c.File).want(t, 0).tookEffect(t)
	if c.on(t, "cp2", etcdPID) == before {
		t.Error("etcd on cp2 was not restarted")
	}
	c.nothingToDo(t)
	counts := c.byHand(t, "-n", "kube-system", "get", "pods", "-l", "app=lookalike", "-o", "jsonpath={..restartCount}")
	if counts != strings.TrimSpace(strings.Repeat("0 ", 12)) {
		t.Errorf("the workloads' restart counts are %s", counts)
	}
}

// restoresSnapshot checks that a restore undoes a write.
func (c *cluster) restoresSnapshot(t *testing.T) {
	t.Helper()
	snapshot := strings.TrimSpace(run(t, c.dir, "etcd", "snapshot", "save", "-f", c.File).want(t, 0).out)
	c.byHand(t, "create", "configmap", "later")
	run(t, c.dir, "etcd", "restore", snapshot, "--yes", "-f", c.File).want(t, 0).says(t, "etcd is back on cp1")
	c.nothingToDo(t)
	if list := c.byHand(t, "get", "configmaps", "-o", "name"); strings.Contains(list, "later") {
		t.Errorf("a ConfigMap from after the snapshot is still there:\n%s", list)
	}
}

// moveEtcdVolume points etcd's volume at a copy of its data, as the restore procedure on kubernetes.io does. The old data stays.
const moveEtcdVolume = `cd /etc/kubernetes/manifests
systemctl stop kubelet; pid=$(pidof etcd); kill -9 $pid $(pidof kube-apiserver); tail --pid=$pid -f /dev/null
mkdir -m 700 /var/lib/etcd/restored; cp -a /var/lib/etcd/member /var/lib/etcd/restored/
sed -i 's,path: /var/lib/etcd$,&/restored,' etcd.yaml
sed -i 's,--cluster-cidr=10.244.0.0/16,--cluster-cidr=10.244.0.0/15,' kube-controller-manager.yaml
systemctl start kubelet`

// testAdoptMovedData has a control plane node whose manifests no longer match kubeadm's configuration: etcd's volume was moved, and the
// pod CIDR widened.
func testAdoptMovedData(t *testing.T, c *cluster) {
	c.on(t, "cp1", moveEtcdVolume)
	c.awaitScript(t, "the control plane is back", "cp1", `grep -q /15 /proc/$(pidof kube-controller-manager)/cmdline &&
kubectl --kubeconfig=/etc/kubernetes/admin.conf get --raw /readyz`)
	run(t, c.dir, "status", "-f", c.File).says(t, "does not keep its data in /var/lib/etcd;")
	c.adopt(t)
	c.restoresSnapshot(t)

	c.growsBehindBuiltin(t)
	c.converge(t)
	c.voters(t, "cp1", "cp2")
	c.on(t, "cp2", `test -d /var/lib/etcd/restored/member && grep -q -e --cluster-cidr=10.244.0.0/15 /proc/$(pidof kube-controller-manager)/cmdline`)
}

// pinned has a pod that returns to w1 after every eviction, like a network plugin's operator, and a claim with a volume on w1.
const pinned = `apiVersion: apps/v1
kind: Deployment
metadata: {name: operator}
spec:
  selector: {matchLabels: {app: operator}}
  template:
    metadata: {labels: {app: operator}}
    spec:
      nodeSelector: {kubernetes.io/hostname: w1}
      tolerations: [{operator: Exists}]
      containers: [{name: c, image: "%s"}]
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: local}
spec:
  capacity: {storage: 1Mi}
  accessModes: [ReadWriteOnce]
  local: {path: /srv/db}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [w1]}]}]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: db}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
`

// testAdoptHardenedEtcd restores an etcd unit that runs as its own user, and removes a worker with those objects.
func testAdoptHardenedEtcd(t *testing.T, c *cluster) {
	c.adoptInstalled(t, "kubekey.sh")
	c.on(t, "cp1", `useradd -r etcd; systemctl stop etcd; chown -R etcd: /var/lib/etcd /etc/ssl/etcd
sed -i s/^User=root/User=etcd/ /etc/systemd/system/etcd.service; systemctl daemon-reload; systemctl start etcd`)
	c.awaitScript(t, "the API is back", "cp1", `kubectl --kubeconfig=/etc/kubernetes/admin.conf get --raw /readyz`)
	c.restoresSnapshot(t)

	c.on(t, "cp1", `echo "$1" | kubectl --kubeconfig=/etc/kubernetes/admin.conf create -f -`, fmt.Sprintf(pinned, pauseImage()))
	c.byHand(t, "wait", "pvc/db", "--for=jsonpath={.status.phase}=Bound", "--timeout=50s")
	c.byHand(t, "rollout", "status", "deployment/operator", "--timeout=50s")
	c.leaves(t, "w1")
	c.plan(t).want(t, 2).says(t, "OUTAGE: no remaining node can use the volumes of the claims default/db")
	c.apply(t, "--accept-outage", "--drain-timeout=90s").want(t, 0)
	c.nothingToDo(t)
}

// testAdoptOverlappingRanges has the hosts inside the pod CIDR, and node ports that include the control plane's. It gains a virtual IP
// and a second control plane node.
func testAdoptOverlappingRanges(t *testing.T, c *cluster) {
	t.Setenv("PODS", "10.64.0.0/12")
	c.only(t, "cp1", "w1")
	c.foreign(t, "kubeadm.sh", "cp1", "w1")
	c.on(t, "cp1", `sed -i '/- --secure-port=/a\    - --service-node-port-range=1-65535' /etc/kubernetes/manifests/kube-apiserver.yaml
kill -9 $(pidof kube-apiserver)`)
	c.awaitScript(t, "the API is back", "cp1", `grep -q 1-65535 /proc/$(pidof kube-apiserver)/cmdline &&
kubectl --kubeconfig=/etc/kubernetes/admin.conf get --raw /readyz`)
	c.adopt(t)
	if n := c.load(t).Spec.Network; !netip.MustParsePrefix(n.PodCIDR).Contains(netip.MustParseAddr(c.address(t, "cp1"))) {
		t.Fatalf("cp1 is not in the pod CIDR %s", n.PodCIDR)
	}
	c.growsBehindBuiltin(t)
	c.edit(t, func(f *spec.Cluster) { f.Spec.LoadBalancer.VIP = &spec.VIP{Address: c.unusedAddress(t) + "/24"} })
	c.converge(t)
	c.voters(t, "cp1", "cp2")
	c.networked(t, "cp1", "cp2", "w1")
	c.byHand(t, "rollout", "restart", "deployment/web")
	c.byHand(t, "rollout", "status", "deployment/web", "--timeout=180s")
}

// testUnitsNamedByAddress replaces the worker of a cluster whose nodes are named after their addresses.
func testUnitsNamedByAddress(t *testing.T, c *cluster) {
	t.Setenv("NODE_NAMES", "address")
	c.foreign(t, "binary.sh", "cp1", "w1")
	c.useFile(t, "prod.yaml", c.runAdopt(t, "--name", "prod").want(t, 0).out)
	c.settles(t)
	image := c.on(t, "w1", `/opt/k8s/bin/ctr -n k8s.io images ls -q | grep /pause: | head -n 1`)
	c.on(t, "cp1", handKubectl, "create", "deployment", "web", "--image="+image)
	c.runs(t, "cp1", "web", 1, c.address(t, "w1"))

	w2 := c.address(t, "w2")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Hosts = append(f.Spec.Hosts, spec.Host{Name: w2, Address: w2, Roles: []string{spec.RoleWorker}})
	})
	c.leaves(t, c.address(t, "w1"))
	c.converge(t)
	c.runs(t, "cp1", "web", 1, w2)
	c.on(t, "cp1", handKubectl, "logs", "deployment/web")
}

// handTune gives the Node a second address ($2) instead of the one that the control plane uses ($1), binds the API server to the latter,
// and puts that into kubeadm's configuration. The controller manager gets a proxy that does not exist, and the scheduler stops electing.
const handTune = `cd /etc/kubernetes/manifests; export KUBECONFIG=/etc/kubernetes/admin.conf
kubectl -n kube-system get cm kubeadm-config -o yaml |
	sed "s/^\( *\)- name: event-ttl$/\1- {name: advertise-address, value: $1}\n&/" | kubectl replace -f -
ip addr add "$2/32" dev host0; echo "KUBELET_EXTRA_ARGS=--node-ip=$2" >/etc/default/kubelet
systemctl stop kubelet
sed -i "/- --secure-port=/a\    - --bind-address=$1" kube-apiserver.yaml
sed -i s/--leader-elect=true/--leader-elect=false/ kube-scheduler.yaml
sed -i "/^    image: /i\    env:\n    - name: HTTPS_PROXY\n      value: http://127.0.0.1:9\n    - name: NO_PROXY\n      value: localhost,$1" \
	kube-controller-manager.yaml
kill -9 $(pidof kube-apiserver); systemctl start kubelet`

// testAdoptHandTuned adds a control plane node to such a one. The new controller manager must be able to take over.
func testAdoptHandTuned(t *testing.T, c *cluster) {
	own, second := c.address(t, "cp1"), c.unusedAddress(t)
	c.on(t, "cp1", handTune, own, second)
	c.awaitScript(t, "the control plane is back", "cp1", `grep -q leader-elect=false /proc/$(pidof kube-scheduler)/cmdline &&
grep -q NO_PROXY /proc/$(pidof kube-controller-manager)/environ && kubectl --kubeconfig=/etc/kubernetes/admin.conf get node cp1 -o wide |
grep -wF "$1"`, second)
	r := c.runAdopt(t, "--name", "prod").want(t, 0).says(t, "kube-scheduler runs with --leader-elect=false")
	c.useFile(t, "cluster.yaml", r.out)
	c.settles(t)

	c.growsBehindBuiltin(t)
	c.plan(t).want(t, 3).says(t, "kube-scheduler on cp1 runs with --leader-elect=false")
	c.on(t, "cp1", `sed -i s/--leader-elect=false/--leader-elect=true/ /etc/kubernetes/manifests/kube-scheduler.yaml`)
	c.awaitScript(t, "the scheduler restarts", "cp1", `grep -q leader-elect=true /proc/$(pidof kube-scheduler)/cmdline`)
	c.converge(t)
	c.voters(t, "cp1", "cp2")
	c.endpoints(t, "cp2", "cp1", "cp2")
	c.on(t, "cp1", `mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root`)
	c.awaitScript(t, "cp2's controller manager leads", "cp1", `kubectl --kubeconfig=/etc/kubernetes/admin.conf -n kube-system get lease \
	kube-controller-manager -o jsonpath={.spec.holderIdentity} | grep ^cp2_`)
}

// testAdoptLocalProxy has a proxy on every node's loopback, on a port of its own, and in a unit with the name that quorate gives its nginx.
func testAdoptLocalProxy(t *testing.T, c *cluster) {
	for _, h := range c.of("") {
		c.on(t, h, `printf 'listen api\n bind 127.0.0.1:16443\n timeout connect 2s\n timeout client 1h\n timeout server 1h\n server a %s:6443\n' "$1" \
	>/etc/proxy.cfg
printf '[Service]\nExecStart=/usr/sbin/haproxy -db -f /etc/proxy.cfg\n' >/etc/systemd/system/kube-nginx.service; systemctl start kube-nginx`,
			c.address(t, "cp1"))
	}
	c.adopted(t, "127.0.0.1:16443", "cp1", "w1")
	run(t, c.dir, "status", "-f", c.File).want(t, 0)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Components = map[string]spec.Component{"kube-scheduler": {ExtraArgs: map[string]spec.Values{"v": {"2"}}}}
	})
	c.converge(t)
	for _, h := range c.of("") {
		c.on(t, h, `systemctl is-active kube-nginx && test -f /etc/systemd/system/kube-nginx.service`)
	}
}

// testAdoptNewEndpoint moves a cluster from an endpoint that is a second address of cp1, which its kubelet uses as with kubeadm 1.32.
// At first, kube-proxy has an HTTP proxy, and a NAT rule on the worker takes the new port, as a pod's hostPort would.
func testAdoptNewEndpoint(t *testing.T, c *cluster) {
	old := net.JoinHostPort(c.unusedAddress(t), "6443")
	c.on(t, "cp1", `ip addr add "$1/32" dev host0`, c.unusedAddress(t))
	t.Setenv("ENDPOINT", old)
	c.foreign(t, "kubeadm.sh", "cp1", "w1")
	c.on(t, "cp1", `sed -i "s,server: .*,server: https://$1," /etc/kubernetes/kubelet.conf; systemctl restart kubelet`, old)
	proxyEnv := func(variables ...string) {
		c.byHand(t, append([]string{"-n", "kube-system", "set", "env", "daemonset/kube-proxy"}, variables...)...)
		c.byHand(t, "-n", "kube-system", "rollout", "status", "daemonset/kube-proxy", "--timeout=50s")
	}
	proxyEnv("HTTPS_PROXY=http://127.0.0.1:9", "NO_PROXY=10.0.0.0/8")
	c.adopt(t)
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint, f.Spec.FormerEndpoints = "api.example.com:8443", []string{old}
		f.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.BuiltinBalancer}
	})
	c.plan(t).want(t, 3).says(t, "its kube-proxy would send requests for the endpoint to an HTTP proxy; add api.example.com to its NO_PROXY")
	proxyEnv("NO_PROXY=10.0.0.0/8,api.example.com")

	c.on(t, "w1", `nft "table ip hostport { chain out { type nat hook output priority -150; ip daddr 127.0.0.1 tcp dport 8443 redirect to 10250; }; }"`)
	r := c.begin(t)
	r.reachesStep(t, "point-kubelet", "w1")
	c.awaitScript(t, "w1's load balancer runs", "w1", `systemctl is-active quorate-lb && sleep 10`)
	c.on(t, "w1", `grep -F "$1" /etc/kubernetes/kubelet.conf && nft delete table ip hostport`, old)
	r.asPlanned(t)
	for _, h := range []string{"cp1", "w1"} {
		c.on(t, h, `grep api.example.com /etc/kubernetes/kubelet.conf`)
	}
}
