package admin

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/lb/balancer"
	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/failover"
	"quorate.dev/quorate/internal/lb/health"
	"quorate.dev/quorate/internal/lb/vip"
)

// Server is the admin listener. The zero value is not listening.
type Server struct {
	http *http.Server
}

// Serve listens as configured in c, and reports on b and vips. The page shows version.
func Serve(c config.Admin, b *balancer.Balancer, vips func() []vip.View, version string) (*Server, error) {
	if c.Listen == "off" {
		return &Server{}, nil
	}
	at, err := config.ListenAddress(c.Listen)
	if err != nil {
		return nil, err
	}
	handler := http.Handler(routes(b, vips, version, textfile(c.Textfile)))
	if c.User != "" {
		password, err := readPassword(c.Password)
		if err != nil {
			return nil, err
		}
		handler = login(handler, c.User, password)
	}
	var secured *tls.Config
	if c.Certificate != "" {
		if secured, err = certificate(c); err != nil {
			return nil, err
		}
	}
	// The old and the new process share the port during an upgrade.
	lc := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var failed error
		err := raw.Control(func(fd uintptr) {
			failed = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
		})
		return errors.Join(err, failed)
	}}
	l, err := lc.Listen(context.Background(), "tcp", at.String())
	if err != nil {
		return nil, err
	}
	if secured != nil {
		l = tls.NewListener(l, secured)
	}
	s := &Server{http: &http.Server{
		Handler: handler, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second,
		IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10,
	}}
	go s.http.Serve(l)
	return s, nil
}

// Close stops listening, and gives responses in flight a second to finish.
func (s *Server) Close() {
	if s == nil || s.http == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if s.http.Shutdown(ctx) != nil {
		s.http.Close()
	}
}

func certificate(c config.Admin) (*tls.Config, error) {
	if _, err := tls.LoadX509KeyPair(c.Certificate, c.Key); err != nil {
		return nil, fmt.Errorf("admin.certificate: %w", err)
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(c.Certificate, c.Key)
		return &pair, err
	}}, nil
}

func readPassword(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", fmt.Errorf("admin.passwordFile: %w", err)
	}
	if info.Mode().Perm()&0o077 != 0 {
		return "", fmt.Errorf("admin.passwordFile: %s can be read by others (mode %04o); next: chmod 0600 %s", path, info.Mode().Perm(), path)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("admin.passwordFile: %w", err)
	}
	password := strings.TrimRight(string(text), "\r\n")
	if len(password) < 8 {
		return "", fmt.Errorf("admin.passwordFile: the password in %s has fewer than 8 characters", path)
	}
	return password, nil
}

// login requires a user and password, except on /healthz, which has no secrets and is checked by other load balancers.
func login(next http.Handler, user, password string) http.Handler {
	want := sha256.Sum256([]byte(user + "\x00" + password))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		u, p, _ := r.BasicAuth()
		got := sha256.Sum256([]byte(u + "\x00" + p))
		if r.URL.Path != "/healthz" && subtle.ConstantTimeCompare(want[:], got[:]) != 1 {
			time.Sleep(200 * time.Millisecond) // slow down password guessing
			w.Header().Set("WWW-Authenticate", `Basic realm="quorate-lb"`)
			http.Error(w, "user name and password required", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func routes(b *balancer.Balancer, vips func() []vip.View, version string, more textfile) *http.ServeMux {
	registry := prometheus.NewRegistry()
	registry.MustRegister(newCollector(b), routers(vips), collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	mux := http.NewServeMux()
	s := &service{balancer: b}
	mux.Handle("POST "+failover.Path, s)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { healthz(w, b.View(), vips(), s, version) })
	mux.Handle("GET /metrics", promhttp.HandlerFor(prometheus.Gatherers{registry, more},
		promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}))
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { page(w, b.View(), vips(), version) })
	return mux
}

// Health is the response of /healthz.
type Health struct {
	Status  string `json:"status"` // "ok", or "draining" with status 503
	Version string `json:"version"`
	// Digest is the SHA-256 of the configuration file in use, and Stamp is the value of its stamp field.
	Digest string `json:"digest"`
	Stamp  string `json:"stamp,omitempty"`
	Loaded string `json:"loaded"` // RFC 3339
	// Backends lists the names of the configured backends, by way.
	Backends map[string][]string `json:"backends,omitempty"`
	// Out lists the backends that are currently out of rotation, by way.
	Out     map[string][]string `json:"out,omitempty"`
	Virtual []Router            `json:"virtual,omitempty"`
	// Service is the state of the failover of the kubernetes Service, if one is configured.
	Service *failover.Status `json:"service,omitempty"`
	// Error explains why a newer configuration was rejected.
	Error string `json:"error,omitempty"`
}

// Router is a virtual router of this host.
type Router struct {
	Addresses []string `json:"addresses"` // with their prefixes
	State     string   `json:"state"`     // active, backup, off
	Reason    string   `json:"reason"`    // why it is in this state
}

func healthz(w http.ResponseWriter, v balancer.View, routers []vip.View, s *service, version string) {
	h := Health{Status: "ok", Version: version, Digest: v.Digest, Stamp: v.Stamp, Loaded: v.Loaded.UTC().Format(time.RFC3339),
		Error: v.Invalid, Service: s.current(v), Backends: map[string][]string{}, Out: map[string][]string{}}
	for _, way := range v.Ways {
		for _, b := range way.Backends {
			if b.Draining {
				continue
			}
			h.Backends[way.Name] = append(h.Backends[way.Name], b.Name)
			if b.Mode != health.Used || b.State != health.Ready && b.Held == "" {
				h.Out[way.Name] = append(h.Out[way.Name], b.Name)
			}
		}
	}
	for _, r := range routers {
		h.Virtual = append(h.Virtual, Router{r.Addresses, r.State, r.Reason})
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if v.Draining {
		h.Status = "draining"
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_ = json.NewEncoder(w).Encode(h)
}
