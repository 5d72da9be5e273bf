package collect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
)

// The test of the endpoint identifies what responds there, if anything.
func TestOutside(t *testing.T) {
	const endpoint = "api.prod.example:8443"
	ours, other := pkitest.Keys(t), pkitest.Keys(t)
	g := observetest.Outside(t, endpoint)
	server := func(of pki.Shared, endpoint string) func(net.Conn) {
		certs := observetest.Outside(t, endpoint).Hosts["cp2"].Certs
		cert, key, err := pki.Issue(of, certs[slices.IndexFunc(certs, func(c pki.Cert) bool { return c.Name == pki.APIServer })], time.Now())
		pair, err2 := tls.X509KeyPair(cert, key)
		if err := errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
		return func(c net.Conn) {
			_ = tls.Server(c, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}).Handshake()
		}
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ours.CA.Cert)
	for name, c := range map[string]struct {
		does  func(net.Conn)
		roots *x509.CertPool
		want  observe.Tried
		says  string
	}{
		"answers":               {server(ours, endpoint), roots, observe.Tried{Answers: true}, ""},
		"another cluster":       {server(other, endpoint), roots, observe.Tried{}, "not an API server of this cluster"},
		"another name":          {server(ours, "api.test.example:8443"), roots, observe.Tried{}, "not an API server of this cluster"},
		"before there are keys": {server(other, endpoint), nil, observe.Tried{}, "not an API server of this cluster"},
		"closes":                {func(net.Conn) {}, roots, observe.Tried{}, "no backend responds"},
		"not TLS": {func(c net.Conn) { _, _ = c.Write([]byte("HTTP/1.0 400 Bad\r\n\r\n")) }, roots, observe.Tried{},
			"does not speak TLS"},
	} {
		h := hosttest.New("w1")
		h.DialTo("tcp", endpoint, "tcp", serving(t, c.does))
		got := tryAt(t.Context(), h, g, c.roots, g.File.Spec.ControlPlaneEndpoint)
		if got.Answers != c.want.Answers || got.Silent || got.Err != nil || !strings.Contains(got.Why, c.says) {
			t.Errorf("%s: %+v", name, got)
		}
		if !got.Known().Is(c.want.Answers) {
			t.Errorf("%s is told as %v", name, got.Known())
		}
	}
}

// The results of several attempts are combined.
func TestVerdict(t *testing.T) {
	yes, no := observe.Tried{Answers: true, Led: model.SetOf[model.HostID]("cp1")}, observe.Tried{Why: "refuses"}
	mute, lost := observe.Tried{Why: "mute", Silent: true}, observe.Tried{Err: errors.New("no forwarding")}
	past := func(t observe.Tried) observe.Tried { t.Past = true; return t }
	led := yes.Led
	for name, c := range map[string]struct {
		tries []observe.Tried
		want  observe.Tried
	}{
		"all answer":       {[]observe.Tried{yes, yes}, observe.Tried{Answers: true, Led: led, Of: 2}},
		"one fails":        {[]observe.Tried{no, yes, mute}, observe.Tried{Answers: true, Led: led, Why: "mute", Failed: 2, Of: 3}},
		"one is not tried": {[]observe.Tried{yes, lost}, observe.Tried{Answers: true, Led: led, Of: 1}},
		"none answers":     {[]observe.Tried{no, mute}, observe.Tried{Why: "mute", Silent: true, Failed: 2, Of: 2}},
		"none is tried":    {[]observe.Tried{lost}, lost},
		"one fails past":   {[]observe.Tried{past(yes), past(no)}, observe.Tried{Past: true, Led: led, Why: "refuses", Failed: 1, Of: 2}},
		"not tried past":   {[]observe.Tried{past(yes), past(lost)}, observe.Tried{Past: true, Led: led, Err: lost.Err, Of: 1}},
	} {
		if got := verdict(c.tries); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// sshd's messages for failed connections are classified.
func TestNotConnected(t *testing.T) {
	over, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	for said, want := range map[string]struct {
		silent bool
		says   string
	}{
		"Connection refused":        {false, "refuses connections"},
		"Name or service not known": {true, "cannot be resolved"},
		"Connection timed out":      {true, "does not respond"},
		"No route to host":          {true, "no route to its address"},
	} {
		if got := notConnected(t.Context(), errors.New("dial tcp: from w1: "+said)); got.Silent != want.silent || got.Err != nil ||
			!strings.Contains(got.Why, want.says) || !got.Known().Is(false) {
			t.Errorf("%s: %+v", said, got)
		}
	}
	if got := notConnected(over, errors.New("x")); !got.Silent {
		t.Errorf("nothing came back in time: %+v", got)
	}
	if got := notConnected(t.Context(), errors.New("open failed")); got.Err == nil || got.Known().Known() {
		t.Errorf("what is not known is told as %+v", got)
	}
}

// serving returns the address of a server that calls do for each connection, and then closes it.
func serving(t *testing.T, do func(net.Conn)) string {
	t.Helper()
	return testenv.Serve(t, "tcp", "127.0.0.1:0", do).String()
}
