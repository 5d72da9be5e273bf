package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/util/localfile"
)

// Config says where objects are, and how to reach them.
type Config struct {
	// URL is https://HOST/BUCKET/PREFIX or https://BUCKET.HOST/PREFIX.
	URL         string
	Region      string // default us-east-1
	CA          []byte // certificates in PEM that are trusted in addition to the system's
	Proxy       string // the URL of an HTTP proxy; by default that in the environment, if any
	Credentials func(context.Context) (Credentials, error)
}

// Client accesses the objects below one URL. It is safe for concurrent use.
type Client struct {
	base        *url.URL
	credentials func(context.Context) (Credentials, error)
	http        *http.Client
	region      atomic.Value
	host        atomic.Value    // base.Host, or the AWS endpoint of the bucket's region
	bucketHost  atomic.Bool     // the bucket has turned out to be in the host name
	pauses      []time.Duration // before each retry
	throttled   []time.Duration // the same if the server asks for fewer requests
}

// New returns a client. It sends no request.
func New(cfg Config) (*Client, error) {
	base, err := url.Parse(strings.TrimRight(cfg.URL, "/"))
	if err != nil || base.Host == "" || base.User != nil || base.RawQuery+base.Fragment != "" ||
		base.Scheme != "https" && base.Scheme != "http" {
		return nil, errors.New("not a bucket URL; expected https://HOST/BUCKET/PREFIX") // not shown: it may hold a password
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost, transport.DisableCompression = 64, true
	if cfg.Proxy != "" {
		proxy, err := url.Parse(cfg.Proxy)
		if err != nil {
			return nil, errors.New("the proxy is not a URL; expected http://HOST:PORT")
		}
		transport.Proxy = http.ProxyURL(proxy)
	}
	if len(cfg.CA) > 0 {
		roots, err := x509.SystemCertPool()
		if err != nil {
			roots = x509.NewCertPool()
		}
		if !roots.AppendCertsFromPEM(cfg.CA) {
			return nil, errors.New("the CA file of the S3 server contains no certificate in PEM format")
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	c := &Client{base: base, credentials: cfg.Credentials,
		throttled: []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second, 15 * time.Second, 30 * time.Second},
		pauses:    []time.Duration{200 * time.Millisecond, time.Second, 3 * time.Second},
		// A redirect would turn a PUT into a GET, and could send a session token to another host.
		http: &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
	c.host.Store(base.Host)
	c.region.Store(cmp.Or(cfg.Region, "us-east-1"))
	return c, nil
}

// String returns the URL.
func (c *Client) String() string { return c.base.String() }

// Close closes the connections that are not in use.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Put uploads a file to the URL of cfg, in one request.
func Put(ctx context.Context, cfg Config, file string) error {
	c, err := New(cfg)
	if err != nil {
		return err
	}
	defer c.Close()
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	c.pauses = nil // the caller comes back later
	return c.put(ctx, c.base.Path, f)
}

// Put stores an object. The server verifies its digests.
func (c *Client) Put(ctx context.Context, name string, data []byte) error {
	return c.put(ctx, c.base.Path+"/"+name, bytes.NewReader(data))
}

func (c *Client) put(ctx context.Context, path string, body io.ReaderAt) error {
	return c.do(ctx, request{method: http.MethodPut, path: path, body: body}, func(r *http.Response) error {
		if r.Header.Get("ETag") == "" {
			return finalError{fmt.Errorf("%s returned 200 without an ETag, so it may not be an S3 server", c.base.Host)}
		}
		return nil
	})
}

// Get returns an object of up to limit bytes. The error is fs.ErrNotExist if there is none, and a localfile.TooLargeError if it is larger.
func (c *Client) Get(ctx context.Context, name string, limit int64) (data []byte, err error) {
	err = c.do(ctx, request{method: http.MethodGet, path: c.base.Path + "/" + name}, func(r *http.Response) error {
		b := bytes.NewBuffer(make([]byte, 0, min(max(r.ContentLength, 0), limit)+bytes.MinRead))
		n, err := b.ReadFrom(io.LimitReader(r.Body, limit+1))
		if n > limit {
			return finalError{localfile.TooLargeError{Path: name, Most: limit}}
		}
		data = b.Bytes()
		return err
	})
	return data, err
}
