package service

import (
	"os/exec"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/util/testenv"
)

// kubeconfigStyles returns one kubeconfig in many styles. Its certificate is "cert", and each secret contains HUSH.
func kubeconfigStyles() map[string]string {
	const head = "current-context: 'system:x'\ncontexts: [{name: 'system:x', context: {cluster: c, user: u}}]\n" +
		"clusters:\n- {name: old, cluster: {server: 'https://old'}}\n- name: c\n  cluster:\n    server: https://[fd00::1]:6443 # HUSH\n" +
		"users:\n- {name: other, user: {client-certificate-data: QUJD, token: \"HUSH, \\\"HUSH #HUSH\"}}\n"
	const user = head + "- name: u\n  user:\n    "
	const block = user + "client-certificate-data: Y2VydA==\n    # client-key-data: HUSH\n    client-key-data: HUSH\n    password: '*HUSH'\n"
	json := string(testenv.Must(yaml.YAMLToJSON([]byte(block))))
	return map[string]string{
		"block":         block,
		"markers":       "---\n" + block + "---\n",
		"Windows":       "\ufeff" + strings.ReplaceAll(block, "\n", "\r\n"),
		"JSON":          json,
		"JSON with BOM": "\ufeff" + json,
		"indented JSON": strings.NewReplacer("{", "{\n\t", `":`, `" : `).Replace(json),
		"flow":          head + "- {name: u, user: {client-key-data: HUSH, 'client-certificate-data': Y2VydA==}}",
		"next line":     user + "client-key-data:\n      HUSH\n    client-certificate-data: # note: HUSH\n      Y2VydA==\n",
		"literal":       user + "client-certificate-data: |\n      Y2Vy\n      dA==\n    client-key-data: |-\n      HUSH\n      HUSH\n",
		"alias":         "x: [&key HUSH, &cert Y2VydA==]\n" + user + "client-certificate-data: *cert\n    client-key-data: *key\n",
		"merge":         "x: &base {client-certificate-data: Y2VydA==, client-key-data: HUSH}\n" + user + "<<: *base\n",
		"repeated key":  user + "client-certificate-data: QUJD\n    client-certificate-data: Y2VydA==\n",
		"exec":          block + "    exec: {args: [HUSH], env: [{name: KEY, value: HUSH}]}\n",
	}
}

func TestKubeconfigStyles(t *testing.T) {
	for name, text := range kubeconfigStyles() {
		file := testenv.WriteFile(t, t.TempDir()+"/config", text, 0o600)
		out := testenv.Output(t, exec.Command("sh", "-c", Redact+`redacted "$0" 'server|client-certificate-data'`, file))
		if strings.Contains(string(out), "HUSH") || string(edit.InUse(out, edit.Server)) != "https://[fd00::1]:6443" ||
			string(edit.InUse(out, edit.ClientCertData)) != "cert" {
			t.Errorf("%s is redacted to\n%s", name, out)
		}
		k, err := edit.ReadKubeconfig(text)
		if err == nil {
			k, err = k.Set(edit.ClientCertData, "bmV3")
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		want := testenv.Must(clientcmd.Load([]byte(text)))
		want.AuthInfos["u"].ClientCertificateData = []byte("new")
		got := testenv.Must(clientcmd.Load([]byte(k.Text())))
		if string(testenv.Must(clientcmd.Write(*got))) != string(testenv.Must(clientcmd.Write(*want))) {
			t.Errorf("%s is edited to\n%s", name, k.Text())
		}
	}
}

func TestManifestStyles(t *testing.T) {
	const head = "kind: Pod\nspec:\n  containers:\n  - "
	at := layout.Kubeadm()
	at.Kubelet.Manifests = t.TempDir()
	want := Made{Flags: map[string]string{"bind-address": "192.0.2.1"}}
	for _, text := range []string{
		head + "command:\n    - x\n    - --bind-address\n    - 192.0.2.1 # --bind-address=192.0.2.9\n",
		head + "args: [--bind_address=192.0.2.1, --v=2]\n",
		"x: &flags ['--bind-address=192.0.2.1']\n" + head + "{command: [x], args: *flags}\n",
		`{"kind":"Pod","spec":{"containers":[{"command":["x"],"args":["--bind-address","192.0.2.1"]}]}}`,
	} {
		testenv.WriteFile(t, at.Kubelet.Manifests+"/kube-apiserver.yaml", text, 0o600)
		out := testenv.Output(t, exec.Command("sh", "-euc", at.Script(Where(at)+`printf %s "$at_api"`)))
		read := func(text string) string {
			return AdoptedPods{}.compared(want, manifestOf(text, "")).flags["bind-address"]
		}
		pod, err := testenv.Must(edit.ReadPod(text)).Set("bind-address", "192.0.2.2")
		if string(out) != "192.0.2.1" || read(text) != "192.0.2.1" || err != nil || read(pod.Text()) != "192.0.2.2" {
			t.Errorf("%s\nis read as %q and %q, and edited to %v\n%s", text, out, read(text), err, pod.Text())
		}
	}
}
