package traffic

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/internal/util/wait"
)

// serve starts a server with HTTP/2, and returns the configuration of its clients.
func serve(t *testing.T, server *httptest.Server) Config {
	t.Helper()
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)

	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	dial := func(ctx context.Context) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", server.Listener.Addr().String())
	}
	return Config{Dial: dial, TLS: &tls.Config{RootCAs: roots, ServerName: "example.com"}, Limit: time.Minute}
}

func TestAbandonedRequestsLeaveNoConnection(t *testing.T) {
	giveUp := make(chan context.CancelFunc, 1)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		(<-giveUp)()
		<-r.Context().Done()
	}))
	var open atomic.Int32
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		open.Add(map[http.ConnState]int32{http.StateNew: 1, http.StateClosed: -1}[state])
	}
	request := serve(t, server).Get("/")

	for range 50 {
		ctx, cancel := context.WithCancel(t.Context())
		giveUp <- cancel
		if err := request(ctx); !errors.Is(err, context.Canceled) {
			t.Fatalf("the request ended with %v", err)
		}
	}

	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for open.Load() > 0 {
		if !wait.Sleep(ctx, 10*time.Millisecond) {
			t.Fatalf("%d connections are still open", open.Load())
		}
	}
}

func TestTLS13UsesP384OnlyIfTheServerInsists(t *testing.T) {
	for want, supported := range map[tls.CurveID][]tls.CurveID{
		tls.X25519MLKEM768: nil,
		tls.X25519:         {tls.X25519, tls.CurveP256, tls.CurveP384, tls.CurveP521},
		tls.CurveP384:      {tls.CurveP384},
	} {
		server := httptest.NewUnstartedServer(nil)
		server.TLS = &tls.Config{CurvePreferences: supported}
		conn := testenv.Must(serve(t, server).Handshake(t.Context()))
		if got := conn.ConnectionState().CurveID; got != want {
			t.Errorf("a server with %v chose %v, want %v", supported, got, want)
		}
		conn.Close()
	}
}
