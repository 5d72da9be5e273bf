package check

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"quorate.dev/quorate/internal/lb/config"
	"quorate.dev/quorate/internal/lb/health"
)

// GiveUp returns the time limit of a check. It exceeds the timeout in package health, so that a late response is still recorded.
func GiveUp(c config.Check) time.Duration { return max(2*time.Second, 2*c.Timeout.Std()) }

// A Checker checks one backend. Its methods are safe for concurrent use.
type Checker interface {
	Ask(ctx context.Context, q health.Question) health.Answer
	// Heard returns when data last arrived on one of its connections: an ACK from the backend's kernel, and bytes from the server.
	Heard() (host, server time.Time)
	Close()
}

// Target is what a Checker checks.
type Target struct {
	Backend config.Backend
	// Lost is called, from any goroutine, when the persistent connection breaks.
	Lost func()
	// Interval is the time between two checks.
	Interval time.Duration
}

// Factory creates the Checkers of one way.
type Factory func(Target) Checker

// New reads the certificates that c names, and returns a factory for its kind of check.
func New(c config.Check) (Factory, error) {
	secured, err := trust(c)
	if err != nil {
		return nil, err
	}
	var read reader
	switch c.Kind {
	case config.KindEtcd:
		cluster, err := config.ID(c.ClusterID)
		if err != nil {
			return nil, err
		}
		read = etcdReader{cluster}
	default:
		read = readyzReader{c.UnauthorizedIsReady}
	}
	return func(t Target) Checker {
		a := &checker{target: t, read: read, tls: secured.Clone(), giveUp: GiveUp(c)}
		if a.tls.ServerName == "" {
			if at, err := netip.ParseAddrPort(t.Backend.Address); err == nil {
				a.tls.ServerName = at.Addr().String()
			}
		}
		// The CA file changes in a rotation, so each handshake is verified against what it holds then.
		name, _, _ := net.SplitHostPort(t.Backend.Address)
		a.tls.InsecureSkipVerify, a.tls.VerifyConnection = true, verifier(c.CA, secured.RootCAs, cmp.Or(a.tls.ServerName, name))
		return a
	}, nil
}

// verifier returns a function that verifies a server's certificate for a name. It uses fallback while the CA file cannot be read.
func verifier(file string, fallback *x509.CertPool, name string) func(tls.ConnectionState) error {
	return func(is tls.ConnectionState) error {
		o := x509.VerifyOptions{DNSName: name, Roots: fallback, Intermediates: x509.NewCertPool()}
		if pool, err := roots(file); err == nil {
			o.Roots = pool
		}
		for _, c := range is.PeerCertificates[1:] {
			o.Intermediates.AddCert(c)
		}
		if _, err := is.PeerCertificates[0].Verify(o); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: is.PeerCertificates, Err: err}
		}
		return nil
	}
}

func roots(file string) (*x509.CertPool, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("check.ca: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("check.ca: %s contains no certificate", file)
	}
	return pool, nil
}

func trust(c config.Check) (*tls.Config, error) {
	pool, err := roots(c.CA)
	if err != nil {
		return nil, err
	}
	secured := &tls.Config{
		RootCAs: pool, ServerName: c.ServerName, MinVersion: tls.VersionTLS12,
		// Health checks need no long-term secrecy, so skip Go's more expensive default, the hybrid key exchange.
		CurvePreferences: []tls.CurveID{tls.X25519, tls.CurveP256, tls.CurveP384, tls.CurveP521},
	}
	if c.Certificate == "" {
		return secured, nil
	}
	if _, err := tls.LoadX509KeyPair(c.Certificate, c.Key); err != nil {
		return nil, fmt.Errorf("check.certificate: %w", err)
	}
	// Read for each connection, because certificates are renewed in place.
	secured.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(c.Certificate, c.Key)
		return &pair, err
	}
	return secured, nil
}

// reader is the part of a check that depends on the kind of backend.
type reader interface {
	http2() bool // whether checks use HTTP/2
	request(ctx context.Context, base string, alive bool) (*http.Request, error)
	read(resp *http.Response, b config.Backend) health.Answer
}

// checker checks a backend over a persistent connection.
type checker struct {
	target Target
	read   reader
	tls    *tls.Config
	giveUp time.Duration

	conns conns

	mu     sync.Mutex
	kept   *link
	closed bool
}

func (a *checker) Heard() (host, server time.Time) { return a.conns.heard(time.Now()) }

func (a *checker) Ask(ctx context.Context, q health.Question) health.Answer {
	ctx, cancel := context.WithTimeout(ctx, a.giveUp)
	defer cancel()
	l := a.link(q)
	if q.Alive {
		defer l.close()
	}
	req, err := a.read.request(ctx, "https://"+a.target.Backend.Address, q.Alive)
	if err != nil {
		return health.Answer{Result: health.OurFault, Reason: err.Error()}
	}
	resp, err := l.transport.RoundTrip(req)
	if err != nil {
		answer := failure(ctx, err)
		if answer.Result == health.Silence {
			a.supersede(l)
		} else if l.drop(a) {
			answer = health.Answer{Result: health.OurFault, Reason: "its connection was closed locally"}
		}
		return answer
	}
	defer resp.Body.Close()
	if q.Alive {
		return health.Answer{Result: health.OK, Reason: resp.Status}
	}
	answer := a.read.read(resp, a.target.Backend)
	if answer.Result >= health.Refused && l.drop(a) {
		answer.Result = health.OurFault
	}
	return answer
}

// link returns the persistent connection or a new one. A new one becomes the persistent one, unless it is only for a liveness
// check.
func (a *checker) link(q health.Question) *link {
	if q.Alive {
		return newLink(a, func() {})
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.kept != nil && !q.Fresh {
		return a.kept
	}
	if a.kept != nil {
		a.kept.supersede(a.giveUp)
	}
	a.kept = newLink(a, a.target.Lost)
	if a.closed {
		a.kept.close()
	}
	return a.kept
}

// supersede makes later checks use a new link. Checks in flight on this one may still complete.
func (a *checker) supersede(l *link) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.kept == l {
		a.kept = nil
		l.supersede(a.giveUp)
	}
}

// drop discards a failed link, and reports whether it was already closed. If so, the failure says nothing about the backend.
func (l *link) drop(a *checker) (closed bool) {
	a.mu.Lock()
	if a.kept == l {
		a.kept = nil
	}
	a.mu.Unlock()
	return l.close()
}

func (a *checker) Close() {
	a.mu.Lock()
	l := a.kept
	a.kept, a.closed = nil, true
	a.mu.Unlock()
	if l != nil {
		l.close()
	}
}

// failure classifies a check that got no response.
func failure(ctx context.Context, err error) health.Answer {
	answer := health.Answer{Result: health.Broken, Reason: short(err)}
	var timeout net.Error
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		answer.Result = health.Refused
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.EHOSTDOWN), errors.Is(err, syscall.ENETUNREACH):
		answer.Result = health.Unreachable
	case errors.Is(err, context.Canceled) && errors.Is(ctx.Err(), context.Canceled), errors.Is(err, net.ErrClosed),
		errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE),
		errors.Is(err, syscall.EADDRNOTAVAIL), errors.Is(err, syscall.ENOBUFS), errors.Is(err, syscall.EPERM):
		answer.Result = health.OurFault
	case ctx.Err() != nil, errors.As(err, &timeout) && timeout.Timeout():
		answer.Result = health.Silence
	}
	return answer
}

// short reduces a network error to its cause.
func short(err error) string {
	if op, is := errors.AsType[*net.OpError](err); is && op.Err != nil {
		return op.Op + ": " + op.Err.Error()
	}
	return err.Error()
}
