// Package s3test runs real S3 servers, SeaweedFS and MinIO, for tests.
package s3test

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

// The keys of a Bucket.
var (
	WriteOnly = s3.Credentials{ID: "hosts", Secret: "write/+only"}
	ReadOnly  = s3.Credentials{ID: "operator", Secret: "read/+only"}
)

const ip = layout.Loopback

// The files that a server finds in its directory. The first two have the names that MinIO requires.
const certFile, keyFile, caFile = "public.crt", "private.key", "ca.crt"

// Server is an implementation of S3.
type Server struct {
	Name string
	// serve starts the server on loopback, with the bucket and both keys, and returns its port.
	serve func(t testing.TB, dir string) int
}

// Bucket is an empty bucket on loopback, served with a certificate from a private CA.
type Bucket struct {
	URL     string
	Address string // HOST:PORT
	CAFile  string
	ca      []byte
}

// Start runs SeaweedFS until the test ends.
func Start(t testing.TB) *Bucket {
	t.Helper()
	return SeaweedFS.Start(t)
}

// Start runs the server until the test ends. Its certificate is also valid for the given IP addresses, for a proxy in front of it.
func (s Server) Start(t testing.TB, ips ...string) *Bucket {
	t.Helper()
	dir := t.TempDir()
	keys, err := pki.NewShared(pki.Options{})
	testenv.Check(t, err)
	cert, key, err := pki.Issue(keys, pki.Cert{Issuer: pki.KubernetesCA, CommonName: "s3", Server: true, IPs: append([]string{ip}, ips...)},
		time.Now())
	testenv.Check(t, err)
	for name, text := range map[string][]byte{caFile: keys.CA.Cert, certFile: cert, keyFile: key} {
		testenv.WriteFile(t, filepath.Join(dir, name), text, 0o600)
	}
	address := fmt.Sprintf("%s:%d", ip, s.serve(t, dir))
	b := &Bucket{"https://" + address + "/backups", address, filepath.Join(dir, caFile), keys.CA.Cert}
	hosts := b.Client(t, WriteOnly, "probe")
	testenv.Eventually(t, startTime, s.Name+" accepts objects", func() error { return hosts.Put(t.Context(), "probe", []byte("x")) })
	if _, err := hosts.Get(t.Context(), "probe", 1); err == nil {
		t.Fatalf("%s lets the write-only key read", s.Name)
	}
	return b
}

const startTime = 2 * time.Minute

// Client returns a client for the objects below a prefix.
func (b *Bucket) Client(t testing.TB, key s3.Credentials, prefix string) *s3.Client {
	t.Helper()
	c, err := s3.New(s3.Config{URL: b.URL + "/" + prefix, CA: b.ca, Credentials: key.Static()})
	testenv.Check(t, err)
	t.Cleanup(c.Close)
	return c
}
