package traffic_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/client/traffic/history"
)

// troubled is an API server that responds late, refuses requests, drops responses and, on request, serves stale reads.
type troubled struct {
	mu    sync.Mutex
	maps  map[string]map[string]string
	took  map[string]bool // the values that took effect
	asked int
	stale bool // reads return the value from when this was set
	old   map[string]string
}

type configMap struct {
	Metadata map[string]any    `json:"metadata,omitempty"`
	Data     map[string]string `json:"data"`
}

func (s *troubled) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Get("watch") != "" {
		return
	}
	var o configMap
	_ = json.NewDecoder(r.Body).Decode(&o)
	code, data := s.answer(r.Method, path.Base(r.URL.Path), o)
	if code != http.StatusOK {
		http.Error(w, "trouble", code)
		return
	}
	_ = json.NewEncoder(w).Encode(configMap{Data: data})
}

func (s *troubled) answer(method, name string, o configMap) (int, map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked++
	data, there := s.maps[name]
	switch method {
	case http.MethodPost:
		name := o.Metadata["name"].(string)
		if s.maps[name] == nil {
			s.maps[name] = map[string]string{}
		}
		return http.StatusOK, nil
	case http.MethodDelete:
		return http.StatusOK, nil
	case http.MethodPatch:
		trouble := s.asked % 7
		if !there {
			return http.StatusNotFound, nil
		} else if trouble == 1 {
			return http.StatusTooManyRequests, nil
		} else if trouble == 2 {
			return http.StatusGatewayTimeout, nil // the write was not applied
		}
		maps.Copy(data, o.Data)
		s.took[o.Data["last"]] = true
		if trouble == 3 {
			return http.StatusInternalServerError, nil // the write was applied
		}
	}
	if !there {
		return http.StatusNotFound, nil
	}
	got := map[string]string{}
	maps.Copy(got, data)
	if s.stale && method == http.MethodGet {
		got["last"] = s.old[name]
	}
	return http.StatusOK, got
}

func TestHistory(t *testing.T) {
	for _, stale := range []bool{false, true} {
		s := &troubled{maps: map[string]map[string]string{}, took: map[string]bool{}, old: map[string]string{}}
		server := httptest.NewTLSServer(s)
		defer server.Close()
		roots := x509.NewCertPool()
		roots.AddCert(server.Certificate())
		var mu sync.Mutex
		var dials int
		var ops []traffic.Op
		seen := func() int { mu.Lock(); defer mu.Unlock(); return len(ops) }
		p, err := traffic.Start(t.Context(), traffic.Config{Run: "t", Every: 10 * time.Millisecond, Limit: time.Minute,
			TLS:    &tls.Config{RootCAs: roots, ServerName: "example.com"},
			Record: func(op traffic.Op) { mu.Lock(); ops = append(ops, op); mu.Unlock() },
			Dial: func(ctx context.Context) (net.Conn, error) {
				mu.Lock()
				dials++
				refuse := dials%10 == 7
				mu.Unlock()
				if refuse {
					return nil, errors.New("refused, says the test")
				}
				return (&net.Dialer{}).DialContext(ctx, "tcp", server.Listener.Addr().String())
			}})
		if err != nil {
			t.Fatal(err)
		}
		for seen() < 200 {
			time.Sleep(time.Millisecond)
		}
		s.mu.Lock()
		for name, data := range s.maps {
			s.old[name] = data["last"]
		}
		s.stale = stale
		s.mu.Unlock()
		for before := seen(); seen() < before+200; {
			time.Sleep(time.Millisecond)
		}
		report, err := p.Stop(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		want := history.Linearizable
		if stale {
			want = history.Violated
		}
		r := history.Check(ops, time.Minute)
		if r.Verdict != want {
			t.Errorf("stale reads: %v; %s", stale, r)
		}
		if len(report.Lost) > 0 {
			t.Errorf("lost, says the report: %v", report.Lost)
		}
		count := map[traffic.Outcome]int{}
		for _, op := range ops {
			if !op.Write {
				continue
			}
			count[op.Outcome]++
			if took := s.took[op.Value]; op.Outcome == traffic.Done && !took {
				t.Errorf("write %s is told to be done, and was not", op.Value)
			} else if i := slices.IndexFunc(ops, func(o traffic.Op) bool {
				return o.Write && o.Value == op.Value &&
					o.Outcome != traffic.Refused
			}); op.Outcome == traffic.Refused && took && i < 0 {
				t.Errorf("write %s is told to be refused, and was not", op.Value)
			}
			if op.Return < op.Call {
				t.Errorf("it ended before it began: %+v", op)
			}
		}
		if count[traffic.Done] == 0 || count[traffic.Refused] == 0 || count[traffic.Unknown] == 0 || !stale && r.Open == 0 {
			t.Errorf("not all that can happen has: %v, %s", count, r)
		}
	}
}
