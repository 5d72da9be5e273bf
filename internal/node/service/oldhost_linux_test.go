package service

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestProbeOfOldHost(t *testing.T) {
	testenv.Binary(t, "openssl")
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.TLS.PeerCertificates) > 0 {
			io.WriteString(w, "client of ")
		}
		io.WriteString(w, r.RequestURI)
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	server.StartTLS()
	defer server.Close()
	old := shelltest.NewOldHost(t, map[string]string{"curl": "exec " + testenv.Binary(t, "curl") + ` "$@"`,
		"systemctl": `printf 'Id=etcd.service\nLoadState=loaded\nActiveState=active\nSubState=running\nEnvironmentFiles=%s/crt\n' "$PWD"`})
	key := testenv.Must(x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey))
	testenv.WriteFile(t, string(old)+"/key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600)
	testenv.WriteFile(t, string(old)+"/crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600)
	frames := host.NewFrames()
	script := frames.Shell() + "is_old=yes at=$1\n" + UnitFiles + ProbeScript([]Watch{{Name: "etcd"}}, `request a 30 https://$at/readyz
request b 30 "https://$at/health?a&b" ./crt ./key; request_named c 30 crt $at https://localhost:1/`) + `
frame responses; response a; response b; response c
check_name 30 crt $at https://127.0.0.1:1/; echo $?; check_name 30 crt $at https://127.0.0.2:1/; echo $?
unit_files etcd.service; frame rejected; cat var/log/oldhost.log; frame_end`
	reply := testenv.Must(frames.Parse(testenv.Output(t, old.Command("sh", "-c", script, "sh", server.Listener.Addr().String()))))
	if got := reply.Text("responses"); got != "/readyz\nclient of /health?a&b\n0\n60" || reply.Text("rejected") != "" {
		t.Errorf("responses:\n%s\nrejected:\n%s", got, reply.Text("rejected"))
	}
	w := ReadWritten(reply.Text("unit etcd.service"), func(p string) (string, bool) { return "", reply.Text("file "+p) != "" })
	if w.Env == nil {
		t.Errorf("no environment file in %+v", w)
	}
}
