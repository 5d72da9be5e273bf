//go:build lab && long

package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/doctor"
	"quorate.dev/quorate/internal/kubeconfig"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/spec"
)

// ailmentTools: change FILE SED-SCRIPT, back FILE.
const ailmentTools = `set -e; k() { /run/e2e/kubectl --kubeconfig /run/e2e/kubeconfig "$@"; }
change() { cp -p "$1" /root/before; sed "$2" /root/before >/root/after; cat /root/after >"$1"; }; back() { cat /root/before >"$1"; }
flags=/var/lib/kubelet/kubeadm-flags.env cni=/etc/cni/net.d/10-quorate.conflist pods=/etc/kubernetes/manifests
again() { systemctl restart kubelet; }
`

// ailments are made on a host and undone; the doctor's first cause must be of the check, and say so.
var ailments = []struct{ name, host, do, undo, check, says string }{
	{"full disk", "w1", `mount -t tmpfs -o size=64k full /var/log/pods`, `umount -l /var/log/pods`, "disk", "0 MiB"},
	{"runtime blocks", "w1", `systemctl kill --kill-who=main -s STOP containerd`,
		`systemctl kill --kill-who=main -s CONT containerd`, "runtime", "containerd"},
	{"runtime stopped", "w1", `systemctl stop containerd`, `systemctl start containerd`, "service", "containerd"},
	{"comma list", "w1", `change $flags 's/--node-ip/--node-labels=a=b, c=d &/'; again`, `back $flags; again`, "settings", "c=d"},
	{"read-only /usr", "w1", `mount -t tmpfs -o ro ro /usr/libexec; change $flags 's|--node-ip|--cert-dir=/usr/libexec/x --root-dir=/usr/libexec/k &|'; again`,
		`umount /usr/libexec; back $flags; again`, "settings", "read-only"},
	{"token ended", "w1", `mv /var/lib/kubelet/pki /root/pki
sed '/client-key/d; s/client-certificate:.*/token: abcdef.0123456789abcdef/' /etc/kubernetes/kubelet.conf >/etc/kubernetes/bootstrap-kubelet.conf; again`,
		`systemctl stop kubelet; rm -rf /var/lib/kubelet/pki /etc/kubernetes/bootstrap-kubelet.conf; mv /root/pki /var/lib/kubelet; again`, "token", "abcdef"},
	{"wrong card", "w1", `ip addr add 192.0.2.15/32 dev lo; change $flags 's/node-ip=[0-9.]*/node-ip=192.0.2.15/'; again`, `back $flags; again`,
		"address", "192.0.2.15"},
	{"one address", "cp1", `echo '{"apiVersion":"v1","kind":"Node","metadata":{"name":"twin"},"status":{"addresses":[{"type":"InternalIP","address":"'$1'"}]}}' |
k create -f -`, `k delete node twin`, "address", "twin, w1"},
	{"no network plugin", "w1", `mv $cni /root/cni; systemctl restart containerd; again`, `mv /root/cni $cni; again`, "network-plugin", "no network plugin"},
	{"host port", "w1", `change $cni s/portmap/tuning/
k run port --image=none --image-pull-policy=Never --override-type=strategic \
--overrides='{"spec":{"nodeName":"w1","containers":[{"name":"port","ports":[{"containerPort":80,"hostPort":8080}]}]}}'`,
		`back $cni; until ls /sys/class/net/cni0/brif/veth*; do sleep 1; done`, "host-port", "8080"},
	{"hairpin", "w1", `for p in $(ls /sys/class/net/cni0/brif); do bridge link set dev $p hairpin off; done`,
		`for p in $(ls /sys/class/net/cni0/brif); do bridge link set dev $p hairpin on; done`, "hairpin", "cni0"},
	{"webhook", "cp1", `echo '{"apiVersion":"admissionregistration.k8s.io/v1","kind":"MutatingWebhookConfiguration","metadata":{"name":"gone"},"webhooks":[
{"name":"a.example.com","sideEffects":"None","admissionReviewVersions":["v1"],"clientConfig":{"service":{"namespace":"gone","name":"hook"}},
"rules":[{"apiGroups":[""],"apiVersions":["v1"],"operations":["CREATE"],"resources":["pods"]}]}]}' | k create -f -`,
		`k delete mutatingwebhookconfiguration gone`, "webhook", "gone/hook"},
	{"DNS loop", "cp1", `k -n kube-system get cm coredns -o yaml | grep -v resourceVersion >/root/dns
sed 's|/etc/resolv.conf|127.0.0.1|' /root/dns | k replace -f -; k -n kube-system delete pod -l k8s-app=kube-dns --wait=false`,
		`k replace -f /root/dns; k -n kube-system delete pod -l k8s-app=kube-dns --wait=false`, "dns-loop", "coredns"},
	{"control plane never comes", "cp1", `change $pods/kube-apiserver.yaml s/--allow-privileged/--allow-privileges/`, `back $pods/kube-apiserver.yaml`,
		"settings", "--allow-privileges"},
}

func TestDoctor(t *testing.T) {
	c := newCluster(t, "doctor", 1, 1)
	const hush = "hush-in-the-environment"
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Kubernetes.Flavour = spec.FlavourKubeadm
		env := spec.Component{ExtraEnvs: []spec.Env{{Name: "LOGIN", Value: hush}}}
		f.Spec.Components = map[string]spec.Component{"kubelet": env, "kube-apiserver": env}
		f.Spec.Keep = &spec.Keep{Snapshots: spec.Snapshots{S3: &spec.S3{URL: "http://" + c.address(t, "w1") + "/nobody",
			CredentialsFile: secretFile(t, c.dir+"/s3.key", "aws_access_key_id=id\naws_secret_access_key=hush-of-the-bucket")}}}
	})
	c.apply(t).want(t, 0)
	c.kubectl(t, "w1", "version")
	t.Setenv("KUBECONFIG", c.dir+"/config")
	c.diagnosed(t, "", "")
	t.Run("support", func(t *testing.T) { c.supportKeepsSecrets(t, hush, "hush-of-the-bucket") })
	t.Run("old kubeconfig", func(t *testing.T) {
		keys := c.keys(t, "cp1")
		trusts := func(ca pki.Authority) {
			text, err := kubeconfig.Kubeconfig("c", "u", "https://"+c.address(t, "cp1")+":6443", ca.Cert, ca.Cert, ca.Key)
			if err != nil {
				t.Fatal(err)
			}
			secretFile(t, c.dir+"/config", string(text))
		}
		defer trusts(keys.CA)
		trusts(keys.EtcdCA)
		c.diagnosed(t, "kubeconfig", "unknown authority")
	})
	for _, a := range ailments {
		c.diagnosed(t, "", "")
		t.Run(a.name, func(t *testing.T) {
			defer c.on(t, a.host, ailmentTools+a.undo)
			c.on(t, a.host, ailmentTools+a.do, c.address(t, "w1"))
			c.diagnosed(t, a.check, a.says)
		})
	}
	cas := c.authorities(t)
	c.expire(t, "w1", cas, "/var/lib/kubelet/pki")
	c.diagnosed(t, "kubelet-certificate", "ended on")
	c.expire(t, "cp1", cas, "/etc/kubernetes/pki")
	c.diagnosed(t, "certificates", "apiserver")
}

// diagnosed waits until the first cause is of a check; without one, until nothing is wrong.
func (c *cluster) diagnosed(t *testing.T, check, says string) {
	t.Helper()
	for begun := time.Now(); ; time.Sleep(2 * time.Second) {
		var got doctor.Report
		r := run(t, c.dir, "doctor", "-o", "json", "-f", c.File)
		if err := json.Unmarshal([]byte(r.out), &got); err != nil {
			t.Fatal(err, r.err)
		}
		if len(got.Causes) > 0 {
			t.Logf("%+v", got.Causes[0])
		}
		if check == "" && r.code == 0 || r.code == 1 && len(got.Causes) > 0 && got.Causes[0].Check == check &&
			strings.Contains(got.Causes[0].Seen, says) {
			return
		}
		if time.Since(begun) > patience/3 {
			t.Fatalf("want the cause %q:\n%s%s", check, got.Text(), r.err)
		}
	}
}

// supportKeepsSecrets: they lie where they belong, and a component has logged them too.
func (c *cluster) supportKeepsSecrets(t *testing.T, secrets ...string) {
	keys := c.keys(t, "cp1")
	login, err := os.ReadFile(fmt.Sprintf("%s/%s.key", c.dir, c.Name))
	if err != nil {
		t.Fatal(err)
	}
	secrets = append(secrets, string(keys.CA.Key), string(keys.EtcdCA.Key), string(keys.ServiceAccount.Private), string(login),
		c.on(t, "cp1", `awk '/secret:|client-key-data:/ { print $NF }' /etc/kubernetes/pki/encryption.yaml /etc/kubernetes/*.conf`),
		c.on(t, "w1", `sed -n '/BEGIN.*KEY/,$p' /var/lib/kubelet/pki/kubelet-client-current.pem`), c.kubectl(t, "cp1", "create", "token", "default"),
		regexp.MustCompile(`\w{6}\.\w{16}`).FindString(run(t, c.dir, "token", "create", "-f", c.File).want(t, 0).out))
	c.on(t, "w1", `printf '%s\n' "$@" | sed 's/^/error: leaked /' | systemd-cat -t kubelet; journalctl --sync`, secrets...)
	const stored = "hush-in-a-Secret"
	c.kubectl(t, "cp1", "create", "secret", "generic", "s", "--from-literal=a="+stored)
	run(t, c.dir, "support", "--to", "s.tar.gz", "-f", c.File).want(t, 0)
	run(t, c.dir, "support", "--to", "s.tar.gz", "-f", c.File).want(t, 2)
	all, err := output(t.Context(), "sh", "-c", `tar -tzf "$0"; tar -xzOf "$0"`, c.dir+"/s.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"leaked REMOVED", "cp1/etcd.last.log", "--etcd-servers=", "etcd has quorum", "create the cluster's keys"} {
		if !strings.Contains(all, want) {
			t.Errorf("it lacks %q", want)
		}
	}
	for line := range strings.Lines(strings.Join(append(secrets, stored, base64.StdEncoding.EncodeToString([]byte(stored))), "\n")) {
		if line = strings.TrimSpace(line); len(line) > 10 && strings.Contains(all, line) {
			t.Errorf("it holds %q", line)
		}
	}
}
