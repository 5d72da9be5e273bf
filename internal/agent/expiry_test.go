package agent

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestExpiryMetrics(t *testing.T) {
	r, dir := newRound(t), t.TempDir()
	client, _ := r.issue(t, pki.Cert{CommonName: "x", Client: true, Days: 50})
	at := &r.at.PKI
	at.CA.Cert = testenv.WriteFile(t, dir+"/ca", r.shared.CA.Cert, 0o600)
	at.EtcdCA.Cert = testenv.WriteFile(t, dir+"/etcd", r.shared.EtcdCA.Cert, 0o600)
	at.NoEtcdCAKey, at.EtcdClient.Cert = true, testenv.WriteFile(t, dir+"/client", client, 0o600)
	r.at.Kubelet.Kubeconfig = testenv.WriteFile(t, dir+"/kubelet.conf",
		`{"users":[{"user":{"client-certificate-data":"`+base64.StdEncoding.EncodeToString(client)+`"}}]}`, 0o600)
	r.certificates(t.Context())
	text := string(r.metrics.text("prod", "cp1"))
	for label, cert := range map[string][]byte{`ca="ca"`: r.shared.CA.Cert, `ca="etcd-ca"`: r.shared.EtcdCA.Cert,
		`certificate="ca"`: r.shared.CA.Cert, `certificate="etcd-client"`: client, `certificate="kubelet.conf"`: client} {
		if want := fmt.Sprintf(",%s} %d\n", label, testenv.Must(pki.Expiry(cert)).Unix()); !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	if strings.Contains(text, "front-proxy") || len(r.report.Problems) > 0 {
		t.Errorf("files that the host does not have were reported: %q\n%s", r.report.Problems, text)
	}
}
