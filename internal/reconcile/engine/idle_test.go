package engine

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/pki"
)

// How the watch ends shows what happened to the idle connection.
func TestLeaveIdle(t *testing.T) {
	shared, err := pki.NewShared(pki.Options{})
	if err != nil {
		t.Fatal(err)
	}
	issued := time.Now()
	const name, wait = "api.prod.example", 11 * time.Minute
	cert, key, err := pki.Issue(shared, pki.Cert{Name: pki.APIServer, Issuer: pki.KubernetesCA, CommonName: "kube-apiserver",
		DNS: []string{name}, Server: true}, issued)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(shared.CA.Cert)
	const begin, end = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", "0\r\n\r\n"
	for what, c := range map[string]struct {
		does func(c net.Conn, say func(string))
		want Idle
		says string
	}{
		"the server ends it": {func(_ net.Conn, say func(string)) { say(begin); time.Sleep(wait); say(end) }, Idle{For: wait}, ""},
		"cut after 50 s": {func(_ net.Conn, say func(string)) { say(begin); time.Sleep(50 * time.Second) },
			Idle{For: 50 * time.Second, Cut: true}, ""},
		"forgotten": {func(c net.Conn, say func(string)) { say(begin); _, _ = io.Copy(io.Discard, c) }, Idle{For: wait, Cut: true}, ""},
		"the server is stopped": {func(_ net.Conn, say func(string)) { say(begin); time.Sleep(time.Minute); say(end) },
			Idle{For: time.Minute}, "closed the watch after 1m0s"},
		"something is told": {func(c net.Conn, say func(string)) { say(begin + "1\r\n{\r\n"); _, _ = io.Copy(io.Discard, c) },
			Idle{}, "was not idle"},
		"refused": {func(_ net.Conn, say func(string)) { say("HTTP/1.1 403 Forbidden\r\nContent-Length: 2\r\n\r\nno") }, Idle{},
			"returned 403 Forbidden: no"},
	} {
		synctest.Test(t, func(t *testing.T) {
			dial := func(context.Context, string, string) (net.Conn, error) {
				near, far := net.Pipe()
				go func() {
					s := tls.Server(far, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12})
					defer far.Close() // without a TLS close_notify
					req, err := http.ReadRequest(bufio.NewReader(s))
					if err != nil || req.URL.Query().Get("timeoutSeconds") != "660" || req.URL.Query().Get("watch") != "true" {
						t.Errorf("%s: %v %v", what, req, err)
						return
					}
					c.does(far, func(text string) { _, _ = io.WriteString(s, text) })
				}()
				return near, nil
			}
			got := leaveIdle(t.Context(), dial, &tls.Config{RootCAs: roots, ServerName: name, MinVersion: tls.VersionTLS12,
				NextProtos: []string{"http/1.1"}, Time: func() time.Time { return issued }}, name, wait)
			if got.For != c.want.For || got.Cut != c.want.Cut || (got.Err != nil) != (c.says != "") ||
				got.Err != nil && !strings.Contains(got.Err.Error(), c.says) {
				t.Errorf("%s: %+v, want %+v %s", what, got, c.want, c.says)
			}
			time.Sleep(time.Second) // net/http drains a closed body for a moment before it closes the connection
		})
	}
}
