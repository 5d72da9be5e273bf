package traffic

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// apiServer stores ConfigMaps like an API server, and can be told to lose an acknowledged write.
type apiServer struct {
	mu     sync.Mutex
	maps   map[string]map[string]string
	forgot int // the write that was acknowledged and not kept
}

func (a *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r.URL.Query().Get("watch") != "" {
		return // a watch that breaks at once
	}
	var o object
	_ = json.NewDecoder(r.Body).Decode(&o) // GET and DELETE have none
	name := path.Base(r.URL.Path)
	if r.Method == http.MethodPost {
		name := o.Metadata["name"].(string)
		if a.maps[name] != nil {
			http.Error(w, "it exists", http.StatusConflict)
		} else {
			a.maps[name] = map[string]string{}
		}
		return
	}
	data, there := a.maps[name]
	switch {
	case !there:
		http.Error(w, "not found", http.StatusNotFound)
		return
	case r.Method == http.MethodPatch:
		for k, v := range o.Data {
			if n, err := strconv.Atoi(k); err == nil && a.forgot < 0 {
				a.forgot = n
			} else {
				data[k] = v
			}
		}
	case r.Method == http.MethodDelete:
		delete(a.maps, name)
	}
	_ = json.NewEncoder(w).Encode(object{Data: data})
}

func TestProber(t *testing.T) {
	api := &apiServer{maps: map[string]map[string]string{}, forgot: -1}
	server := httptest.NewTLSServer(api)
	defer server.Close()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	n := 0
	var mu sync.Mutex
	p, err := Start(t.Context(), Config{Run: "t", Every: 10 * time.Millisecond, Limit: time.Minute,
		TLS: &tls.Config{RootCAs: roots, ServerName: "example.com"},
		Dial: func(ctx context.Context) (net.Conn, error) {
			mu.Lock()
			n++
			dial := n
			mu.Unlock()
			if dial%10 == 7 {
				return nil, errors.New("refused, says the test")
			}
			return (&net.Dialer{}).DialContext(ctx, "tcp", server.Listener.Addr().String())
		}})
	if err != nil {
		t.Fatal(err)
	}
	for enough := false; !enough; time.Sleep(5 * time.Millisecond) {
		p.mu.Lock()
		enough = p.report.Writes > 20 && p.report.Failures > 0 && p.report.WatchBreaks > 0
		p.mu.Unlock()
	}
	r, err := p.Stop(t.Context())
	if err != nil {
		// The read-back itself may have hit a refused connection.
		t.Fatal(err)
	}
	if !slices.Equal(r.Lost, []int{api.forgot}) {
		t.Errorf("lost writes: %v; the server forgot %d", r.Lost, api.forgot)
	}
	if r.LongestGap <= 0 || r.Requests < r.Writes+r.Failures {
		t.Errorf("report does not add up: %+v", r)
	}
	if !strings.Contains(strings.Join(r.Errors, " "), "refused, says the test") {
		t.Errorf("errors: %v", r.Errors)
	}
	if want := map[Class]int{ClassRefused: r.Failures}; !maps.Equal(r.Classes, want) {
		t.Errorf("failures by class: %v, want %v", r.Classes, want)
	}
	if len(api.maps) != 0 {
		t.Errorf("left behind: %v", slices.Collect(maps.Keys(api.maps)))
	}
}

// slowly responds after a delay, and records each request's deadline.
type slowly struct{ deadlines []time.Time }

func (s *slowly) RoundTrip(r *http.Request) (*http.Response, error) {
	deadline, _ := r.Context().Deadline()
	s.deadlines = append(s.deadlines, deadline)
	time.Sleep(time.Millisecond)
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

func TestSlowReadTakesNoTimeFromWrite(t *testing.T) {
	server := &slowly{}
	p := &Prober{cfg: Config{Limit: time.Minute, TLS: &tls.Config{ServerName: "example.com"}},
		kept: &Client{http: &http.Client{Transport: server}, base: "https://kubernetes"}}
	p.once(t.Context(), 0)
	if d := server.deadlines; len(d) != 2 || d[0].IsZero() || !d[1].After(d[0]) {
		t.Errorf("the read and the write have time until %v", d)
	}
}
