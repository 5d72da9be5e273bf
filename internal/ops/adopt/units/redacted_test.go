package units

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/util/testenv"
)

// A kubeconfig is redacted before it leaves its host, and stays readable in any YAML style.
func TestRedactedKubeconfigs(t *testing.T) {
	_, function, _ := strings.Cut(filesScript, "redacted() {")
	function, _, _ = strings.Cut(function, "\n}\n")
	const head = "apiVersion: v1\nkind: Config\ncurrent-context: x\ncontexts: [{name: x, context: {cluster: c, user: u}}]\n" +
		"clusters:\n- name: c\n  cluster: {server: 'https://10.7.0.1:6443'}\nusers:\n"
	for name, text := range map[string]string{
		"block":    head + "- name: u\n  user:\n    client-certificate-data: QUJD\n    client-key-data: SECRET\n    password: SECRET, SECRET\n",
		"one line": head + "- {name: u, user: {client-certificate-data: QUJD, client-key-data: SECRET, token: \"SECRET, SECRET\"}}\n",
		"quotes":   head + "- name: u\n  user:\n    \"client-certificate-data\": \"QUJD\"\n    \"client-key-data\": 'SECRET'\n",
		"CRLF":     strings.ReplaceAll(head+"- name: u\n  user:\n    client-certificate-data: QUJD\n    client-key-data: SECRET\n", "\n", "\r\n"),
		"JSON": `{"kind":"Config","current-context":"x","contexts":[{"name":"x","context":{"cluster":"c","user":"u"}}],` +
			`"clusters":[{"name":"c","cluster":{"server":"https://10.7.0.1:6443"}}],` +
			`"users":[{"name":"u","user":{"client-key-data":"SECRET","client-certificate-data":"QUJD"}}]}`,
	} {
		path := filepath.Join(t.TempDir(), "config")
		testenv.WriteFile(t, path, text, 0o600)
		out, err := exec.Command("sh", "-c", "redacted() {"+function+"\n}\nredacted "+path).Output()
		if err != nil || strings.Contains(string(out), "SECRET") {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
		k, err := edit.ReadKubeconfig(string(out))
		if err != nil || k.Get(edit.Server) != "https://10.7.0.1:6443" || k.Get(edit.ClientCertData) != "QUJD" {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
