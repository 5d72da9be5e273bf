package lbtest

import (
	"net/http"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// Certify is NewCertificates for a test.
func Certify(t testing.TB, dir string) *Certificates {
	t.Helper()
	c, err := NewCertificates(dir)
	testenv.Check(t, err)
	return c
}

// Serve is NewServer for a test. The server stops when the test ends.
func Serve(t testing.TB, name string, c *Certificates, h http.Handler) *Server {
	t.Helper()
	s, err := NewServer(name, c, h)
	testenv.Check(t, err)
	t.Cleanup(s.Stop)
	return s
}
