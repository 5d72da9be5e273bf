//go:build lab

package e2e

import (
	"crypto/tls"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// otherConventions moves the scheduler's settings into a file, and etcd's certificates and the encryption key out of /etc/kubernetes. It
// adds a name that only the hosts file resolves, and a service with a certificate from the cluster's CA. $1 is the host's address.
const otherConventions = `set -e; cd /etc/systemd/system
mkdir -p /srv/k8s /srv/agent
mv /etc/kubernetes/kube-scheduler.kubeconfig /srv/k8s/login
mv /etc/kubernetes/cert/etcd*.pem /etc/kubernetes/encryption-config.yaml /srv/k8s/
cp /srv/k8s/etcd*.pem /srv/agent/
echo '{apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration, clientConnection: {kubeconfig: /srv/k8s/login}}' |
	sed '1i ---' >/srv/k8s/scheduler
sed -i "s,--kubeconfig [^ ]*,--config=/srv/k8s/scheduler,; s,0\.0\.0\.0,$1," kube-scheduler.service
sed -i 's,/etc/kubernetes/cert/etcd,/srv/k8s/etcd,; s,/etc/kubernetes/encr,/srv/k8s/encr,' kube-etcd.service kube-apiserver.service
printf '%s\n' '[Service]' 'ExecStart=/bin/sleep infinity' 'Environment=CERT=/srv/agent/etcd.pem KEY=/srv/agent/etcd-key.pem' \
	'[Install]' 'WantedBy=multi-user.target' >agent.service
echo "$1 images.example" >>/etc/hosts
chmod 644 /etc/kubernetes/cert/ca-key.pem
/opt/k8s/bin/kubectl wait --for=create node/cp1
/opt/k8s/bin/kubectl cordon cp1
systemctl daemon-reload; systemctl enable -q --now agent
systemctl kill -s KILL kube-apiserver; systemctl restart kube-etcd; systemctl restart kube-apiserver kube-scheduler kube-controller-manager`

// otherKubelet makes the kubelet request its serving certificate into a directory of its own, and moves crictl away from the other
// binaries.
const otherKubelet = `set -e; PATH=$PATH:/opt/k8s/bin
mv /opt/k8s/bin/crictl /usr/local/bin/
sed -i '/^tlsCertFile/d; s/^tlsPrivateKeyFile.*/serverTLSBootstrap: true/' /etc/kubernetes/kubelet-config.yaml
sed -i 's,/kubelet ,&--cert-dir=/opt/kubelet ,' /etc/systemd/system/kubelet.service
systemctl daemon-reload; systemctl restart kubelet
timeout 90 sh -c 'until test -s /opt/kubelet/kubelet-server-current.pem; do
	kubectl get csr -o name | xargs -r kubectl certificate approve; sleep 1
done'`

// testUnitsConventions takes a cluster that follows none of quorate's conventions through its whole life.
func testUnitsConventions(t *testing.T, c *cluster) {
	t.Setenv("MASTER_KUBELET", "yes")
	t.Setenv("SAME_SUBJECT", "yes")
	c.foreign(t, "binary.sh", "cp1", "w1")
	c.on(t, "cp1", otherConventions, c.address(t, "cp1"))
	c.pipe(t, "w1", c.on(t, "cp1", "tar -C /etc/kubernetes/cert -c ca-key.pem sa.pem sa-key.pem | base64"),
		"base64 -d | tar -C /etc/kubernetes/cert -x")
	c.schedulesPod(t, "first")
	c.on(t, "cp1", otherKubelet)

	file := c.adoptInto(t, "The first plan is empty", "it has the CA key", "has mode 644", "agent.service uses the cluster's CA")
	if strings.Count(file, "- worker") != 1 {
		t.Errorf("only w1 should be a worker:\n%s", file)
	}

	t.Log("all certificates expire, and the file lists none of them")
	c.edit(t, func(f *spec.Cluster) { f.Spec.Adopted.Certificates = nil })
	cas := []tls.Certificate{c.authority(t, "cp1", "/etc/kubernetes/cert/ca", ".pem", "-key.pem")}
	c.expire(t, "cp1", cas, "/etc/kubernetes", "/srv/k8s", "/srv/agent")
	c.expire(t, "w1", cas, "/etc/kubernetes")
	c.powerCut(t)
	c.smoothly(t, "apply").says(t, "and apply does not renew it")
	c.schedulesPod(t, "renewed")
	c.on(t, "cp1", "cd /etc/kubernetes/cert && openssl verify -CAfile ca.pem kubernetes.pem") // needs an authority key identifier
	run(t, c.dir, "status").want(t, 1).says(t, "agent.service uses (/srv/agent/etcd.pem) expired")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Adopted.Certificates = map[string]string{"/srv/agent/etcd.pem": "/srv/agent/etcd-key.pem"}
	})
	c.smoothly(t, "apply").says(t, "agent.service uses the renewed")
	run(t, c.dir, "status").want(t, 0)

	t.Log("from one control plane node to three")
	c.joins(t, "cp2", spec.RoleControlPlane)
	c.joins(t, "cp3", spec.RoleControlPlane)
	c.smoothly(t, "apply").says(t, "agent.service on cp1 uses")
	c.on(t, "cp2", `getent hosts images.example && [ "$(stat -c %a /etc/kubernetes/cert/ca-key.pem)" = 640 ]`)
	c.on(t, "cp2", "/usr/local/bin/crictl --version")
	c.on(t, "cp1", handKubectl, "get", "--raw", "/api/v1/nodes/cp2/proxy/healthz") // verifies the kubelet's serving certificate
	if got := c.on(t, "cp1", handKubectl, "get", "nodes", "--field-selector=spec.unschedulable=false", "-o", "name"); got != "node/w1" {
		t.Errorf("schedulable: %s", got)
	}
	c.schedulesPod(t, "grown")

	c.restoresUnitsInPlace(t)
	archived := testenv.Must(output(t.Context(), "tar", "-tf", c.dir+"/backup.db.keys.tar"))
	testenv.Contains(t, archived, "etc/systemd/system/agent.service", "srv/agent/etcd.pem", "srv/agent/etcd-key.pem")

	t.Log("two members lose their data")
	c.on(t, "cp2", "systemctl stop kube-etcd; rm -r /data/k8s/etcd/data/member /data/k8s/etcd/wal/*")
	c.on(t, "cp3", "systemctl stop kube-etcd; rm -r /data/k8s/etcd/data/member") // its separate log survives
	if r := c.smoothly(t, "etcd", "recover"); strings.Contains(r.out+r.err, "etcd does not start with this data") {
		t.Error("the write-ahead log was not replayed")
	}
	c.runs(t, "cp1", "restored", 1, "w1")
	c.schedulesPod(t, "recovered")

	t.Log("from three to one")
	c.on(t, "cp2", "cp /srv/k8s/etcd-key.pem /root/spare")
	c.leaves(t, "cp2")
	c.leaves(t, "cp3")
	c.smoothly(t, "apply").says(t, "/root/spare, which may contain a key")
	c.hasNone(t, "cp2", `grep -rlE 'PRIVATE KEY|client-key-data|secret:' /srv /etc/kubernetes || true`)
	c.schedulesPod(t, "shrunk")
}

// testUnitsPlainEtcd has an etcd without any flags, which listens on loopback without TLS. Its host lacks etcdutl.
func testUnitsPlainEtcd(t *testing.T, c *cluster) {
	t.Setenv("ETCD_DEFAULTS", "yes")
	c.foreign(t, "binary.sh", "cp1", "w1")
	c.on(t, "cp1", "rm /opt/k8s/bin/etcdutl; echo 192.0.2.1 images.example >>/etc/hosts")
	c.adoptInto(t, "The first plan is empty", "without certificates")
	run(t, c.dir, "status").want(t, 0)
	if r := run(t, c.dir, "doctor").says(t, "[pod-network]"); strings.Count(r.out, "error:") != 1 {
		t.Errorf("the only fault is that there is no kube-proxy:\n%s", r.out)
	}
	run(t, c.dir, "etcd", "snapshot", "save").want(t, 0)

	c.restoresUnitsInPlace(t)
	c.on(t, "cp1", handKubectl, "set", "env", "deployment/restored", "ETCD_URL=http://"+c.address(t, "cp1")+":2379")

	b := c.startBucket(t)
	c.backUpTo(t, b)
	c.smoothly(t, "apply")
	b.hasBackup(t)

	c.joins(t, "cp2", spec.RoleControlPlane)
	c.plan(t).want(t, 3).says(t, "etcd advertises a loopback address")

	admin := c.on(t, "cp1", "cat /root/.kube/config")
	c.power(t, "cp1", false)
	c.leaves(t, "cp1")
	c.smoothly(t, b.command("restore", "prod")...).says(t, "default/restored reaches etcd only at")
	c.on(t, "cp2", "grep images.example /etc/hosts")
	c.pipe(t, "cp2", admin, "mkdir -p /root/.kube; cat >/root/.kube/config")
	c.on(t, "cp2", handKubectl, "scale", "deployment", "restored", "--replicas=2")
	c.runs(t, "cp2", "restored", 2, "w1")
}

// otherMember gives a member another unit name and another data directory.
const otherMember = `set -e; cd /etc/systemd/system
systemctl disable -q --now kube-etcd
mv /data/k8s/etcd/data /srv/etcd
sed 's,/data/k8s/etcd/data,/srv/etcd,' kube-etcd.service >store.service; rm kube-etcd.service
systemctl daemon-reload; systemctl enable -q --now store`

// loopbackHAProxy replaces a host's nginx. $1 is the address of the API server.
const loopbackHAProxy = `set -e; systemctl disable -q --now kube-nginx; rm /etc/systemd/system/kube-nginx.service
printf '%s\n' 'listen api' ' bind 127.0.0.1:8443' ' timeout connect 2s' ' timeout client 1h' ' timeout server 1h' " server cp1 $1:6443" \
	>/etc/haproxy/haproxy.cfg
systemctl enable -q --now haproxy`

// testUnitsDedicatedEtcd has members on hosts of their own, one of which differs from the others. Every node has its own HAProxy, and
// the CA's key is lost at first.
func testUnitsDedicatedEtcd(t *testing.T, c *cluster) {
	t.Setenv("CA_KEY", "no")
	t.Setenv("DIR", c.dir+"/by-hand")
	c.foreign(t, "binary.sh", "cp1", "w1", "etcd1", "etcd2", "etcd3")
	c.on(t, "etcd2", otherMember)
	for _, h := range []string{"cp1", "w1"} {
		c.on(t, h, loopbackHAProxy, c.address(t, "cp1"))
	}

	file := c.adoptInto(t, "The first plan is empty", "was found on no host", "the hosts differ in their paths")
	testenv.Contains(t, file, "etcdData: /srv/etcd", "etcd: store", "kind: external")
	t.Log(run(t, c.dir, "status").want(t, 0).says(t, "1 of 1 API server").out)
	if r := run(t, c.dir, "doctor").says(t, "[pod-network]"); strings.Count(r.out, "error:") != 1 {
		t.Errorf("the only fault is that there is no kube-proxy:\n%s", r.out)
	}
	run(t, c.dir, "etcd", "snapshot", "save", "--to", "first.db", "--with-keys").want(t, 0).says(t, "not saved", "ca-key.pem")

	b := c.startBucket(t)
	c.backUpTo(t, b)
	c.on(t, "etcd2", "systemctl stop store")
	c.smoothly(t, "apply")
	c.on(t, "etcd2", "systemctl is-active store")
	b.hasBackup(t)

	run(t, c.dir, "etcd", "restore", "first.db", "--yes").want(t, 3).says(t, "the key of etcd's CA")
	c.pipe(t, "cp1", string(testenv.ReadFile(t, c.dir+"/by-hand/pki/ca-key.pem")), "umask 077; cat >/etc/kubernetes/cert/ca-key.pem")
	c.smoothly(t, "apply")
	c.restoresUnitsInPlace(t)
	c.on(t, "etcd2", "test -d /srv/etcd/member && test ! -e /data/k8s/etcd/data")

	t.Log("only that member keeps its data")
	for _, h := range []string{"etcd1", "etcd3"} {
		c.on(t, h, "systemctl stop kube-etcd; rm -r /data/k8s/etcd/data/member")
	}
	c.smoothly(t, "etcd", "recover")
	c.runs(t, "cp1", "restored", 1, "w1")
	c.nothingToDo(t)

	c.joins(t, "w2", spec.RoleWorker)
	c.plan(t).want(t, 3).says(t, "add a host", "the same paths and unit names")
	c.leaves(t, "w2")
	c.leaves(t, "etcd2")
	c.plan(t).want(t, 3).says(t, "remove a host", "the same paths and unit names")
}

// testUnitsExpiredByName rescues a cluster whose running kubelet reaches the only API server by a name in /etc/hosts.
func testUnitsExpiredByName(t *testing.T, c *cluster) {
	c.foreign(t, "binary.sh")
	c.on(t, "w1", `echo "$1 k8s.example.org" >>/etc/hosts; sed -i s/127.0.0.1:8443/k8s.example.org:6443/ /etc/kubernetes/kubelet.kubeconfig
systemctl restart kubelet`, c.address(t, "cp1"))
	c.schedulesPod(t, "before")
	c.expire(t, "cp1", []tls.Certificate{c.authority(t, "cp1", "/etc/kubernetes/cert/ca", ".pem", "-key.pem")}, "/etc/kubernetes")

	c.adoptInto(t)
	c.smoothly(t, "apply")

	c.schedulesPod(t, "after")
	if r := run(t, c.dir, "status").want(t, 0); strings.Contains(r.out, "never routed") {
		t.Error(r.out)
	}
}

// requiredOverlay makes a worker's runtime require a service that starts only with a valid certificate, as Docker may require flanneld.
// Its kubelet keeps the certificates that it rotates in a directory of its own.
const requiredOverlay = `set -e; cd /etc/kubernetes/cert
mkdir /srv/overlay /opt/kubelet /etc/systemd/system/kubelet.service.d
cp kubelet.pem kubelet-key.pem /srv/overlay/
for use in client server; do
	cat kubelet.pem kubelet-key.pem >/opt/kubelet/kubelet-$use-1.pem
	ln -s kubelet-$use-1.pem /opt/kubelet/kubelet-$use-current.pem
done
sed -i -E 's,(client-certificate|client-key)-data: .*,\1: /opt/kubelet/kubelet-client-current.pem,' ../kubelet.kubeconfig
sed -i '/^tlsCertFile/d; s/^tlsPrivateKeyFile.*/serverTLSBootstrap: true/' ../kubelet-config.yaml
cd /etc/systemd/system
sed -i 's,/kubelet ,&--cert-dir=/opt/kubelet ,' kubelet.service
printf '%s\n' '[Unit]' 'Requires=containerd.service' 'After=containerd.service' >kubelet.service.d/runtime.conf
printf '%s\n' '[Unit]' 'Before=containerd.service' '[Service]' 'Environment=CERT=/srv/overlay/kubelet.pem KEY=/srv/overlay/kubelet-key.pem' \
	'ExecStartPre=/usr/bin/openssl x509 -checkend 0 -in ${CERT}' 'ExecStart=/bin/sleep infinity' 'Restart=always' 'RestartSec=1h' \
	'[Install]' 'RequiredBy=containerd.service' >overlay.service
systemctl daemon-reload; systemctl enable -q --now overlay; systemctl restart kubelet`

// ownFrontProxyCA gives the aggregation layer a CA of its own, from the next start of the API server.
const ownFrontProxyCA = `set -e; cd /etc/kubernetes/cert
openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj /CN=front-proxy -keyout front-key.pem -out front.pem
openssl req -new -key proxy-client-key.pem -subj /CN=aggregator | openssl x509 -req -CA front.pem -CAkey front-key.pem -out proxy-client.pem
sed -i "/requestheader-client-ca-file/s,ca.pem,front.pem," /etc/systemd/system/kube-apiserver.service`

// testUnitsExpiredOverlay meets a cluster for the first time after a power cut, when an expired certificate keeps a kubelet inactive.
func testUnitsExpiredOverlay(t *testing.T, c *cluster) {
	c.foreign(t, "binary.sh", "cp1", "w1")
	c.on(t, "w1", requiredOverlay)
	c.on(t, "cp1", ownFrontProxyCA)
	c.schedulesPod(t, "before")
	cas := []tls.Certificate{c.authority(t, "cp1", "/etc/kubernetes/cert/ca", ".pem", "-key.pem"),
		c.authority(t, "cp1", "/etc/kubernetes/cert/front", ".pem", "-key.pem")}
	c.expire(t, "cp1", cas, "/etc/kubernetes")
	c.expire(t, "w1", cas, "/etc/kubernetes", "/srv/overlay", "/opt/kubelet")
	c.powerCut(t)
	eventually(t, "etcd has begun", func() error { _, err := c.try(t.Context(), "cp1", "pidof etcd"); return err })
	c.on(t, "w1", `[ "$(systemctl is-active kubelet)" = inactive ]`)
	c.doctorOn(t, "cp1").want(t, 1).says(t, "refer to have expired: /etc/")

	testenv.Contains(t, c.adoptInto(t), "name: w1", "/srv/overlay/kubelet.pem: /srv/overlay/kubelet-key.pem", "cert/front-key.pem")
	c.smoothly(t, "apply").says(t, "restarted overlay.service")

	c.schedulesPod(t, "after")
	c.on(t, "cp1", handKubectl, "get", "--raw", "/api/v1/nodes/w1/proxy/healthz") // verifies the kubelet's serving certificate
	run(t, c.dir, "status").want(t, 0)
	c.nothingToDo(t)

	t.Run("earlier cluster file", c.withoutFrontProxyCA)

	t.Log("the kubelet's own directory gets certificates from a new CA")
	c.smoothly(t, "rotate", "ca", "--accept-outage").says(t, "overlay.service on w1 gets a new certificate")
	c.smoothly(t, "rotate", "ca", "--accept-outage", "--restart-pods", "--now")
	c.on(t, "w1", `cd /etc/kubernetes/cert && [ "$(grep -c BEGIN ca.pem)" = 1 ] &&
	openssl verify -CAfile ca.pem /opt/kubelet/kubelet-*-current.pem /srv/overlay/kubelet.pem`)
	c.on(t, "cp1", `cd /etc/kubernetes/cert && openssl verify -CAfile front.pem proxy-client.pem`)
	c.pipe(t, "cp1", run(t, c.dir, "kubeconfig", "-f", c.File).want(t, 0).out, `cat >/root/.kube/config`)
	c.schedulesPod(t, "rotated")
	c.on(t, "cp1", handKubectl, "get", "--raw", "/api/v1/nodes/w1/proxy/healthz")
	c.nothingToDo(t)
}

// withoutFrontProxyCA checks the advice for a cluster file and a backup from before adopt recorded a separate front proxy CA.
func (c *cluster) withoutFrontProxyCA(t *testing.T) {
	t.Helper()
	complete := testenv.ReadFile(t, c.File)
	defer testenv.WriteFile(t, c.File, complete, 0o644)
	c.edit(t, func(f *spec.Cluster) {
		paths := f.Spec.Adopted.Paths
		paths["frontProxyCA"] = paths["ca"]
		paths["frontProxyCAKey"] = paths["caKey"]
	})
	c.saveWithKeys(t, "earlier.db")
	c.joins(t, "cp2", spec.RoleControlPlane)
	run(t, c.dir, "plan", "-f", c.File).says(t, "cannot issue /etc/kubernetes/cert/proxy-client.pem for cp2")

	testenv.WriteFile(t, c.File, complete, 0o644)
	run(t, c.dir, "etcd", "restore", "earlier.db", "--keys", "earlier.db.keys.tar", "-f", c.File).want(t, 3).
		says(t, "set spec.adopted.paths.frontProxyCA to /etc/kubernetes/cert/ca.pem")
}

// restoresUnitsInPlace restores a snapshot on the existing hosts, and kills quorate on the way.
func (c *cluster) restoresUnitsInPlace(t *testing.T) {
	t.Helper()
	c.on(t, "cp1", handKubectl, "create", "secret", "generic", "before")
	c.saveWithKeys(t, "backup.db")
	c.on(t, "cp1", handKubectl, "create", "secret", "generic", "after")

	c.beginTo(t, "etcd", "restore", "backup.db").killedAfter(t, "swap-data")
	c.smoothly(t, "etcd", "restore", "backup.db")

	c.nothingToDo(t)
	if got := c.on(t, "cp1", handKubectl, "get", "secrets", "-o", "name"); got != "secret/before" {
		t.Errorf("the restored Secrets are %q", got)
	}
	c.schedulesPod(t, "restored")
}

// smoothly runs a command that must succeed without a failed step.
func (c *cluster) smoothly(t *testing.T, args ...string) result {
	t.Helper()
	r := run(t, c.dir, append(args, "--yes", "-f", c.File)...).want(t, 0)
	t.Log(r.out, r.err)
	if strings.Contains(r.out+r.err, "FAILED") {
		t.Errorf("a step of %s has failed", args)
	}
	return r
}

func (c *cluster) schedulesPod(t *testing.T, name string) {
	t.Helper()
	c.on(t, "cp1", handKubectl, "create", "deployment", name, "--image="+c.on(t, "w1", printPauseImage))
	c.runs(t, "cp1", name, 1, "w1")
}
