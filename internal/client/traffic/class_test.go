package traffic

import (
	"context"
	"crypto/tls"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestFailuresAreCountedByClass(t *testing.T) {
	for class, handler := range map[Class]http.HandlerFunc{
		ClassTimeout: func(_ http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
			panic(http.ErrAbortHandler) // returning would send a 200, which a client that is giving up may still read
		},
		ClassRefused:     nil,
		ClassReset:       func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		ClassClientError: func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) },
		ClassServerError: func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
	} {
		server := httptest.NewTLSServer(handler)
		defer server.Close()
		p := &Prober{cfg: Config{Limit: time.Minute, TLS: &tls.Config{ServerName: "example.com", InsecureSkipVerify: true},
			Dial: func(ctx context.Context) (net.Conn, error) {
				return (&net.Dialer{}).DialContext(ctx, "tcp", server.Listener.Addr().String())
			}}}
		switch class {
		case ClassTimeout:
			p.cfg.Limit = 20 * time.Millisecond
		case ClassRefused:
			server.Close()
		}
		const requests = keepErrors + 2
		for n := range requests {
			p.once(t.Context(), n)
		}
		if want := map[Class]int{class: requests}; !maps.Equal(p.report.Classes, want) {
			t.Errorf("got %v, want %v: %q", p.report.Classes, want, p.report.Errors)
		}
	}
}
