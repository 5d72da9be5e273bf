//go:build lab

package e2e

import "testing"

const (
	inPKI         = "cd /etc/kubernetes/pki; "
	kubeadmDropIn = "/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf"
	disableCRI    = `change /etc/containerd/config.toml d
printf 'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]\n' >/etc/containerd/config.toml; systemctl restart containerd`
)

var filesAccidents = []accident{
	{name: "public files and a key lost", check: "files", says: "sa.pub is empty",
		unrecorded: "the lost CA certificate is found by its key, which all CAs share in a replay",
		cause:      by("cp1", inPKI+`sha256sum sa.pub ca.crt >/root/sums; : >sa.pub; rm ca.crt; truncate -s 90 front-proxy-client.key`),
		afterwards: by("cp1", inPKI+`sha256sum -c /root/sums; openssl pkey -noout -in front-proxy-client.key`)},
	{name: "a worker's certificates lost", check: "files", says: "ca.crt is damaged",
		cause: by("w1", inPKI+`truncate -s 200 ca.crt; rm /var/lib/kubelet/pki/kubelet-client-current.pem`)},
	{name: "service account key deleted", only: "created", check: "files", says: "sa.key is missing", cause: by("cp1", inPKI+`rm sa.key`)},
	{name: "kubeconfig truncated", only: "adopted", check: "files", says: "admin.conf",
		cause: by("cp1", `truncate -s -100 /etc/kubernetes/admin.conf`)},
	{name: "admin.conf deleted", only: "adopted", check: "files", says: "admin.conf",
		cause: func(t *testing.T, c *cluster) {
			c.on(t, "cp1", `rm /etc/kubernetes/admin.conf`)
			run(t, c.dir, "doctor", "-f", c.File).says(t, "admin.conf is missing", "`touch /etc/kubernetes/admin.conf`")
			c.on(t, "cp1", `touch /etc/kubernetes/admin.conf`)
		},
		afterwards: by("cp1", `cd /etc/kubernetes; [ "$(stat -c %a admin.conf)" = 600 ]; kubectl --kubeconfig=admin.conf get nodes`)},
	{name: "manifest emptied", only: "adopted", check: "files", says: "kube-scheduler.yaml", cause: by("cp1", `: >$pods/kube-scheduler.yaml`)},
	{name: "CRI disabled", only: "created", check: "runtime", says: "does not serve CRI", cause: by("w1", disableCRI)},
	{name: "CRI disabled in the host's runtime", only: "adopted", check: "runtime", says: "does not serve CRI",
		cause:      by("w1", `cd /etc/containerd; cp -p config.toml config.toml.dpkg-old; `+disableCRI),
		afterwards: by("w1", `cd /etc/containerd; cmp config.toml config.toml.dpkg-old; rm config.toml.dpkg-old config.toml~`)},
	{name: "CRI disabled by one line", only: "adopted", check: "runtime", says: "disables CRI",
		cause:      by("w1", `change /etc/containerd/config.toml '1i disabled_plugins = ["io.containerd.grpc.v1.cri"]'`),
		afterwards: by("w1", `back /etc/containerd/config.toml`)},
	{name: "drop-in replaced", only: "adopted", check: "files", says: "--kubeconfig",
		cause: by("w1", `sed -i.rpmsave /^ExecStart/d `+kubeadmDropIn), afterwards: by("w1", `rm `+kubeadmDropIn+`?*`)},
	{name: "kubelet replaced", only: "adopted", check: "version", says: "/usr/bin/kubelet is v1.99.0",
		cause:     by("w1", `cd /usr/bin; mv kubelet /root; printf '#!/bin/sh\necho Kubernetes v1.99.0\n' >kubelet; chmod 755 kubelet`),
		meanwhile: by("w1", `mv /root/kubelet /usr/bin`)},
	{name: "embedded certificate expired", only: "adopted", check: "certificates", says: "kubelet.conf expired",
		cause: by("w1", `pem=/var/lib/kubelet/pki/kubelet-client-current.pem
cert=$(openssl req -new -key $pem -subj /CN=system:node:w1 | openssl x509 -req -signkey $pem -days -1 | base64 -w0)
change /etc/kubernetes/kubelet.conf "s|client-certificate: .*|client-certificate-data: $cert|
s|client-key: .*|client-key-data: $(openssl pkey -in $pem | base64 -w0)|"; again`)},
}
