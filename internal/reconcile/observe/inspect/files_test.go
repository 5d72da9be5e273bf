package inspect

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/testenv"
)

// The end of the script runs on a kubeconfig as kubeadm writes it, and prints its certificates but not its key.
func TestCertificatesInKubeconfigs(t *testing.T) {
	dir, encode := t.TempDir(), func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	for name, text := range map[string]string{
		"kubelet.conf": "clusters:\n- cluster:\n    certificate-authority-data: " + encode("the CA") + "\nusers:\n- user:\n" +
			"    client-certificate-data: " + encode("the client") + "\n    client-key-data: hush\n",
		"kubelet-server-current.pem": "BEGIN CERTIFICATE\nthe server\nEND CERTIFICATE\nhush\n",
	} {
		testenv.WriteFile(t, dir+"/"+name, text, 0o600)
	}
	conf, frames := dir+"/kubelet.conf", host.NewFrames()
	cmd := exec.Command("sh", "-c", frames.Shell()+service.Redact+probeText[strings.Index(probeText, "# Expiry dates"):])
	cmd.Env = append(os.Environ(), "AT_CONF="+dir, "AT_KUBELET_CONF="+conf, "PEMS="+conf+":"+conf, "AT_KUBELET_CLIENT="+dir+"/client.pem",
		"AT_CA_KEY="+conf)
	out := testenv.Output(t, cmd)
	reply, err := frames.Parse(out)
	if err != nil {
		t.Fatal(err)
	}
	var f Facts
	f.takeFiles(reply)
	if string(f.Trusted[conf]) != "the CA\n" || string(f.KubeletEmbedded) != "the client\n" ||
		!strings.Contains(string(f.KubeletServing), "the server") || strings.Contains(string(out), "hush") {
		t.Errorf("got\n%s", out)
	}
}

func TestKubeletServer(t *testing.T) {
	script := probeText[strings.Index(probeText, "# The kubelet's route"):strings.Index(probeText, `frame "endpoint"`)]
	for text, want := range map[string]string{
		"clusters:\n- cluster:\n    server: https://api:8443\r\n":        "https://api:8443 [api] or dport = :8443",
		`{"clusters":[{"cluster":{"server":"https://[fd00::1]:6443"}}]}`: "https://[fd00::1]:6443 [] or dport = :6443",
		"clusters: [{cluster: {server: https://api/ # damaged":           "https://api/ [api] or dport = :443",
		"{current-context: x, contexts: [{name: x, context: {cluster: b}}], clusters: [{name: a, cluster: {server: 'https://a:1'}}, " +
			"{name: b, cluster: {server: https://b:2}}]}": "https://b:2 [b] or dport = :1 or dport = :2",
	} {
		frames := host.NewFrames()
		cmd := exec.Command("sh", "-c", frames.Shell()+service.Redact+"timeout() { echo $4; }\n"+script+
			"frame ports; echo $server_ports; frame_end")
		cmd.Env = append(os.Environ(), "AT_KUBELET_CONF="+testenv.WriteFile(t, t.TempDir()+"/conf", text, 0o600))
		var f Facts
		parts := f.takeFiles(testenv.Must(frames.Parse(testenv.Output(t, cmd))))
		f.readServer(parts)
		if got := fmt.Sprintf("%s %s %s", f.Server, f.Resolved, parts["ports"]); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestAddressFlagStyles(t *testing.T) {
	for _, text := range []string{
		`A="--node_ip 10.0.0.1,fd00::1"`, "- --node-ip\n- '10.0.0.1,fd00::1'\n# --node-ip=10.0.0.9", `["--node-ip","10.0.0.1,fd00::1"]`,
	} {
		if got := fmt.Sprint(readMove(map[string]string{"addressed": text}, nil).Flags); got != "map[node-ip:[10.0.0.1 fd00::1]]" {
			t.Errorf("%s: got %s", text, got)
		}
	}
}

func TestTruncatedKeys(t *testing.T) {
	key := base64.StdEncoding.EncodeToString([]byte("-----BEGIN X-----\nsecret\n-----END X-----\n"))
	for value, want := range map[string]string{
		key:                  "cert\n",
		key[:30]:             "\n",
		"'" + key[:30] + "'": "\n",
		"|\n      " + key[:20] + "\n      " + key[20:30]:    "\n",
		"|\n      " + key[:40] + "\n      " + key[40:]:      "cert\n",
		key + "\n- user:\n    client-key-data: " + key[:28]: "cert\n",
	} {
		text := "users:\n- user:\n    client-certificate-data: Y2VydA==\n    client-key-data: " + value
		file := testenv.WriteFile(t, t.TempDir()+"/admin.conf", text, 0o600)
		out := testenv.Output(t, exec.Command("sh", "-c", service.Redact+`redacted "$0" client-certificate-data`, file))
		if got := string(confCert(file, out)); got != want {
			t.Errorf("%s: got %q from\n%s", value, got, out)
		}
	}
}
