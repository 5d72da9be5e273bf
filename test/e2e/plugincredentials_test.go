//go:build lab

package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// apiPlugin installs a CNI plugin that shares Calico's names, and like it connects to the API for each new pod.
const apiPlugin = `mkdir -p /opt/cni/bin /etc/cni/net.d; cd /opt/cni/bin
ln -s /opt/quorate/cni/host-local calico-ipam
cat >calico <<END
#!/bin/sh
[ \$CNI_COMMAND != ADD ] || /usr/bin/curl -s -m 5 -o /dev/null --cacert /etc/cni/net.d/calico-kubeconfig https://$1:6443/ ||
	{ echo '{"code": 999, "msg": "x509: certificate signed by unknown authority"}'; exit 1; }
exec /opt/quorate/cni/bridge
END
chmod +x calico
echo '{"cniVersion": "1.0.0", "name": "net", "plugins": [{"type": "calico", "isDefaultGateway": true, "hairpinMode": true,
	"ipam": {"type": "calico-ipam", "subnet": "10.244.0.0/24"}}]}' >/etc/cni/net.d/10-net.conflist`

// apiPluginPods copy the CA certificate for apiPlugin when they start. They use the host's shell, so any image will do.
const apiPluginPods = `{"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "net", "namespace": "kube-system"},
"spec": {"selector": {"matchLabels": {"app": "net"}}, "template": {"metadata": {"labels": {"app": "net"}}, "spec": {
	"hostNetwork": true, "terminationGracePeriodSeconds": 1, "tolerations": [{"operator": "Exists"}], "securityContext": {"runAsUser": 0},
	"volumes": [{"name": "usr", "hostPath": {"path": "/usr"}}, {"name": "conf", "hostPath": {"path": "/etc/cni/net.d"}}],
	"containers": [{"name": "net", "image": "IMAGE", "volumeMounts": [{"name": "conf", "mountPath": "/conf"},
		{"name": "usr", "mountPath": "/bin", "subPath": "bin"}, {"name": "usr", "mountPath": "/lib", "subPath": "lib"},
		{"name": "usr", "mountPath": "/lib64", "subPath": "lib64"}],
		"command": ["/bin/sh", "-ec",
			"/bin/cat /var/run/secrets/kubernetes.io/serviceaccount/ca.crt >/conf/calico-kubeconfig; /bin/sleep infinity"]}]}}}}`

// testPluginCredentials checks that a plugin with a copy of the CA survives a rotation, and that a broken one does not fail a restore.
func testPluginCredentials(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) { f.Spec.Network.CNI = spec.CNINone })
	c.apply(t).want(t, 0)
	image := c.kubectl(t, "cp1", "-n", "kube-system", "get", "deployment", "coredns", "-o", "jsonpath={.spec.template.spec..image}")
	c.create(t, "cp1", strings.Replace(apiPluginPods, "IMAGE", image, 1))
	c.kubectl(t, "cp1", "-n", "kube-system", "rollout", "status", "daemonset/net", "--timeout=60s")
	c.on(t, "cp1", apiPlugin, c.address(t, "cp1"))
	c.kubectl(t, "cp1", "-n", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=120s")
	run(t, c.dir, "status", "-f", c.File).says(t, "Calico IPAM")
	c.nothingToDo(t)

	c.on(t, "cp1", "cp /etc/cni/net.d/calico-kubeconfig /root/old-ca")
	c.rotate(t, "ca", "kubernetes", "--now", "--skip-pods", "--accept-outage").want(t, 0).
		says(t, "Calico updates its copy", "evicted the pod kube-system/net-", "verified the pod network on cp1")
	c.nothingToDo(t)

	c.on(t, "cp1", "cp /root/old-ca /etc/cni/net.d/calico-kubeconfig")
	run(t, c.dir, "etcd", "snapshot", "save", "--to", "now.db", "-f", c.File).want(t, 0)
	run(t, c.dir, "etcd", "restore", "now.db", "--yes", "-f", c.File).want(t, 0).says(t, "warning: cp1: a new pod does not start")
	c.nothingToDo(t)
}
