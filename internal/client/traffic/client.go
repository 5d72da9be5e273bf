package traffic

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/node/host"
)

// A long-lived connection times out as with client-go's defaults.
const (
	pingAfter   = 30 * time.Second
	pingTimeout = 15 * time.Second
	// GivesUp is the total time without a response.
	GivesUp = pingAfter + pingTimeout
)

// keyExchanges are Go's defaults. Listing them makes the first fallback X25519 instead of P-384, which is very slow on old API servers.
var keyExchanges = []tls.CurveID{tls.X25519MLKEM768, tls.SecP256r1MLKEM768, tls.SecP384r1MLKEM1024,
	tls.X25519, tls.CurveP256, tls.CurveP384, tls.CurveP521}

// Via returns a Config.Dial that connects to an address from a host.
func Via(from host.Host, address string) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) { return from.Dial(ctx, "tcp", address) }
}

// Handshake opens a connection to the endpoint.
func (c Config) Handshake(ctx context.Context) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.Limit, defaultLimit))
	defer cancel()
	raw, err := c.Dial(ctx)
	if err != nil {
		return nil, errNotSent{err}
	}
	config := c.TLS.Clone()
	config.NextProtos = []string{"h2", "http/1.1"}
	config.CurvePreferences = keyExchanges
	conn := tls.Client(raw, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return conn, nil
}

// Client sends requests over one connection, and opens another when that one breaks.
type Client struct {
	http   *http.Client
	base   string
	server atomic.Pointer[x509.Certificate]
	dialed *connections
}

// Open returns a Client, which connects on its first request unless Standing is set. Without TLS it speaks plain HTTP.
func (c Config) Open() *Client {
	dialed := &connections{open: c.Dial}
	c.Dial = dialed.dial

	var used atomic.Bool
	t := &http.Transport{ForceAttemptHTTP2: true, HTTP2: &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: pingTimeout}}
	t.DialTLSContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		if c.Standing != nil && !used.Swap(true) {
			return c.Standing, nil
		}
		conn, err := c.Handshake(ctx)
		if err != nil {
			return nil, err
		}
		return conn, nil
	}
	t.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.Limit, defaultLimit))
		defer cancel()
		return c.Dial(ctx)
	}
	if c.TLS == nil {
		return &Client{http: &http.Client{Transport: t}, base: "http://probe", dialed: dialed}
	}
	return &Client{http: &http.Client{Transport: t}, base: "https://kubernetes", dialed: dialed} // Dial and TLS determine the actual server
}

// Close closes the client's connections. A later request opens a new one.
func (c *Client) Close() {
	c.http.CloseIdleConnections() // also cancels the dials of requests that have ended
	c.dialed.close()              // a connection is not idle yet when its request has just timed out
}

// connections are those that a client has dialed. Each holds one of the few file descriptors of sshd until it is closed.
type connections struct {
	open func(context.Context) (net.Conn, error)

	mu  sync.Mutex
	all []net.Conn
}

func (c *connections) dial(ctx context.Context) (net.Conn, error) {
	conn, err := c.open(ctx)
	if err != nil {
		return nil, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if err := ctx.Err(); err != nil { // close may have run already
		conn.Close()
		return nil, err
	}
	c.all = append(c.all, conn)
	return conn, nil
}

func (c *connections) close() {
	c.mu.Lock()
	all := c.all
	c.all = nil
	c.mu.Unlock()

	for _, conn := range all {
		conn.Close()
	}
}

// Server is the certificate of the server that last responded with success, or nil.
func (c *Client) Server() *x509.Certificate { return c.server.Load() }

// send returns a successful response, whose body the caller must close.
func (c *Client) send(ctx context.Context, method, path string, body any) (*http.Response, error) {
	var text []byte
	if body != nil {
		var err error
		if text, err = json.Marshal(body); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	} else if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	res, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	if res.StatusCode >= 300 {
		defer res.Body.Close()
		if text, err = io.ReadAll(res.Body); err != nil {
			return nil, err
		}
		return nil, &status{res.StatusCode, strings.TrimSpace(string(text[:min(len(text), 200)]))}
	}
	if res.TLS != nil {
		c.server.Store(res.TLS.PeerCertificates[0])
	}
	return res, nil
}

// Do sends one request. The body and the response are JSON, and either may be nil; a PATCH is a merge patch.
func (c *Client) Do(ctx context.Context, method, path string, body, into any) error {
	res, err := c.send(ctx, method, path, body)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil || into == nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// Watch reports each event of a watch until it breaks. began is false if the watch could not be started.
func (c *Client) Watch(ctx context.Context, path string, event func()) (began bool, err error) {
	res, err := c.send(ctx, http.MethodGet, path, nil)
	if err != nil {
		return false, err
	}
	defer res.Body.Close()
	for lines := bufio.NewReader(res.Body); ; event() {
		if _, err := lines.ReadBytes('\n'); err != nil {
			return true, err
		}
	}
}

// Get returns a Request for a path on this client's connection.
func (c *Client) Get(path string) Request {
	return func(ctx context.Context) error { return c.Do(ctx, http.MethodGet, path, nil, nil) }
}

// Get returns a Request for a path that opens a new connection each time.
func (c Config) Get(path string) Request {
	return func(ctx context.Context) error {
		client := c.Open()
		defer client.Close()
		return client.Get(path)(ctx)
	}
}

// Connect is a Request that only opens a connection.
func (c Config) Connect(ctx context.Context) error {
	conn, err := c.Dial(ctx)
	if err == nil {
		conn.Close()
	}
	return err
}

// client returns the probe's long-lived client, or a new one that done closes.
func (p *Prober) client() (c *Client, done func()) {
	if p.kept != nil {
		return p.kept, func() {}
	}
	cfg := p.cfg
	cfg.Standing = nil
	c = cfg.Open()
	return c, c.Close
}
