//go:build lab

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
	"k8s.io/client-go/tools/clientcmd"
	kubeyaml "sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/testenv"
)

// testUnitsStyles adopts hand-written units with two public keys for tokens, and with kubeconfigs in flow style and JSON. It renews their
// certificates, and goes from three control plane nodes to one.
func testUnitsStyles(t *testing.T, c *cluster) {
	const manager, scheduler = "/etc/kubernetes/kube-controller-manager.kubeconfig", "/etc/kubernetes/kube-scheduler.kubeconfig"
	const kubelet = "/etc/kubernetes/kubelet.kubeconfig"
	t.Setenv("SECOND_TOKEN_KEY", "yes")
	c.foreign(t, "binary.sh")
	for _, h := range []string{"cp1", "cp2", "cp3"} {
		c.restyle(t, h, flowStyle, manager, "/root/.kube/config")
		c.restyle(t, h, jsonStyle, scheduler)
	}
	c.restyle(t, "w1", flowStyle, kubelet)
	c.restyle(t, "w1", jsonStyle, "/etc/kubernetes/kubelet-config.yaml")
	c.on(t, "w1", `sleep 3; systemctl restart kubelet; sleep 3`)
	if file := c.adoptInto(t, "The first plan is empty"); !strings.Contains(file, "/cert/kubelet-key.pem") {
		t.Errorf("the kubelet's serving certificate is missing:\n%s", file)
	}
	c.hasNone(t, "w1", `ls -d /run/quorate/digests 2>/dev/null || true`)
	ca := c.authority(t, "cp1", "/etc/kubernetes/cert/ca", ".pem", "-key.pem")
	c.renewsKubeconfigs(t, ca, map[string][]string{"cp1": {manager, scheduler}, "w1": {kubelet}})
	c.shrinksHandmade(t, c.on(t, "w1", `/opt/k8s/bin/ctr -n k8s.io images ls -q | grep /pause: | head -n 1`))
}

// testAdoptStyles adopts a kubeadm cluster whose files are in flow style and JSON, renews its kubeconfigs, and changes flags.
func testAdoptStyles(t *testing.T, c *cluster) {
	const dir = "/etc/kubernetes/"
	c.restyle(t, "cp1", jsonStyle, dir+"admin.conf", dir+"kubelet.conf", dir+"manifests/kube-scheduler.yaml")
	c.restyle(t, "cp1", flowStyle, dir+"super-admin.conf", dir+"manifests/kube-controller-manager.yaml")
	c.restyle(t, "w1", flowStyle, dir+"kubelet.conf")
	c.restyle(t, "w1", jsonStyle, "/var/lib/kubelet/config.yaml")
	for _, h := range []string{"cp1", "w1"} {
		c.on(t, h, `sleep 3; systemctl restart kubelet; sleep 3`)
	}
	c.adoptInto(t, "The first plan is empty")
	c.restyle(t, "cp1", flowStyle, dir+"scheduler.conf")
	c.renewsKubeconfigs(t, c.authorities(t)[0], map[string][]string{"cp1": {dir + "admin.conf", dir + "scheduler.conf"}})
	c.edit(t, func(f *spec.Cluster) {
		verbose := spec.Component{ExtraArgs: map[string]spec.Values{"v": {"3"}}}
		f.Spec.Components = map[string]spec.Component{"kube-scheduler": verbose, "kube-controller-manager": verbose}
	})
	c.converge(t)
	c.on(t, "cp1", `for n in kube-scheduler kube-controller-manager; do grep -qzx -- --v=3 /proc/$(pidof -s $n)/cmdline || exit; done`)
}

// renewsKubeconfigs makes the client certificates in each host's files due for renewal, which adopt must announce and apply must do.
func (c *cluster) renewsKubeconfigs(t *testing.T, ca tls.Certificate, files map[string][]string) {
	t.Helper()
	soon := c.makeDue(t, ca, files)
	c.adoptInto(t, "the first plan is not empty")
	c.converge(t)
	for h, paths := range files {
		for _, file := range paths {
			_, user, _ := kubeconfig.Current(testenv.Must(clientcmd.Load([]byte(c.on(t, h, `cat "$1"`, file)))))
			if end := pkitest.Parse(t, user.ClientCertificateData).NotAfter; !end.After(soon) {
				t.Errorf("%s on %s still expires on %s", file, h, end)
			}
		}
	}
}

// makeDue has the certificates in each host's files expire in five days, and returns that time.
func (c *cluster) makeDue(t *testing.T, ca tls.Certificate, files map[string][]string) time.Time {
	t.Helper()
	soon := time.Now().AddDate(0, 0, 5)
	for h, paths := range files {
		c.redate(t, h, []tls.Certificate{ca}, func(x *x509.Certificate) { x.NotBefore, x.NotAfter = soon.AddDate(-1, 0, 0), soon }, paths...)
	}
	return soon
}

// restyle atomically replaces YAML files on a host with equivalent ones.
func (c *cluster) restyle(t *testing.T, host string, style func([]byte) ([]byte, error), files ...string) {
	t.Helper()
	for _, file := range files {
		text := testenv.Must(style([]byte(c.on(t, host, `cat "$1"`, file))))
		c.pipe(t, host, string(text), `new=${1%/*}/.new; cp -p "$1" "$new" && cat >"$new" && mv "$new" "$1"`, file)
	}
}

var jsonStyle = kubeyaml.YAMLToJSON

// flowStyle keeps the top level in block style, because the kubelet takes a manifest that starts with a brace for JSON.
func flowStyle(text []byte) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, err
	}
	for _, n := range doc.Content[0].Content {
		n.Style |= yaml.FlowStyle
	}
	return yaml.Marshal(&doc)
}
