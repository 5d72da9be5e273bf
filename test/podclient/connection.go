package podclient

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"k8s.io/client-go/rest"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/util/wait"
)

// Connection is a client of the kubernetes Service in the pod, with client-go's transport and its defaults. It records every request,
// including those that client-go would retry.
type Connection struct {
	*http.Client
	config   *rest.Config
	Requests *traffic.Series
	serverOf func(*x509.Certificate) string

	mu      sync.Mutex
	sockets []net.Conn
	servers []response
}

// response tells which API server has responded.
type response struct {
	at   time.Time
	from string
}

// connectTo reconnects until the Service picks the API server on a host.
func (p *Pod) connectTo(ctx context.Context, server string) (*Connection, error) {
	var err error
	for end := time.Now().Add(time.Minute); time.Now().Before(end) && wait.Sleep(ctx, 20*time.Millisecond); {
		var conn *Connection
		if conn, err = p.NewConnection(); err != nil {
			return nil, err
		}
		try, cancel := context.WithTimeout(ctx, 2*time.Second)
		err = conn.Get(try, "/version")
		if cancel(); err == nil && conn.ServerAt(time.Now()) == server {
			return conn, nil
		}
		conn.Close()
	}
	return nil, errors.Join(fmt.Errorf("the kubernetes Service did not route to %s within a minute", server), err, ctx.Err())
}

// NewConnection returns a client that connects with its first request.
func (p *Pod) NewConnection() (conn *Connection, err error) {
	conn = &Connection{Requests: &traffic.Series{Epoch: time.Now()}, serverOf: p.serverOf}
	conn.config = &rest.Config{Host: "https://" + p.Service, TLSClientConfig: p.credentials,
		Proxy: func(*http.Request) (*url.URL, error) { return nil, nil },
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			socket, err := p.Dial(ctx, network, address)
			if err == nil {
				conn.mu.Lock()
				defer conn.mu.Unlock()
				conn.sockets = append(conn.sockets, socket)
			}
			return socket, err
		},
		WrapTransport: func(next http.RoundTripper) http.RoundTripper {
			return roundTripper(func(req *http.Request) (*http.Response, error) { return conn.record(next, req) })
		}}
	conn.Client, err = rest.HTTPClientFor(conn.config)
	return conn, err
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// serverOf returns the control plane node that a serving certificate belongs to.
func (p *Pod) serverOf(cert *x509.Certificate) string {
	for id, shown := range p.certificates {
		if shown.Equal(cert) {
			return id
		}
	}
	return ""
}

func (c *Connection) record(next http.RoundTripper, req *http.Request) (*http.Response, error) {
	call := time.Since(c.Requests.Epoch)
	res, err := next.RoundTrip(req)
	failure := err
	if err == nil {
		if res.StatusCode >= http.StatusBadRequest && res.StatusCode != http.StatusNotFound { // a new lease is not found
			failure = errors.New(res.Status)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.servers = append(c.servers, response{time.Now(), c.serverOf(res.TLS.PeerCertificates[0])})
	}
	if failure != nil {
		failure = fmt.Errorf("%s %s: %w", time.Now().Format("15:04:05.000"), req.Method, failure)
	}
	c.Requests.Add(call, time.Since(c.Requests.Epoch), failure)
	return res, err
}

// ServerAt returns the API server that had responded last at a time.
func (c *Connection) ServerAt(t time.Time) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range slices.Backward(c.servers) {
		if !r.at.After(t) {
			return r.from
		}
	}
	return ""
}

// Get reads a response to its end, without a timeout or retries.
func (c *Connection) Get(ctx context.Context, path string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.config.Host+path, nil)
	if err != nil {
		return err
	}
	res, err := c.Do(req)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, res.Body)
	return cmp.Or(err, res.Body.Close())
}

// Close closes every socket that the client has opened.
func (c *Connection) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.sockets {
		s.Close()
	}
}
