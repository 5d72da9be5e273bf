package inspect

import (
	"encoding/base64"
	"os"
	"os/exec"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/host"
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
	cmd := exec.Command("sh", "-c", frames.Shell()+probeText[strings.Index(probeText, "# Expiry dates"):])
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
