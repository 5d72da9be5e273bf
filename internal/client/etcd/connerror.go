package etcd

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc/credentials"
)

// connError is the connection's last failure, or nil once a response has been read. gRPC retries silently and then reports "context
// deadline exceeded", which would hide a wrong certificate.
type connError struct {
	mu  sync.Mutex
	err error
}

// note records the result of a dial, handshake or first read. A mere disconnect is less informative than an earlier error, and
// errors from gRPC's own close or cancellation are ignored.
func (t *connError) note(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	cut := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	own := errors.Is(err, net.ErrClosed) || errors.Is(err, context.Canceled)
	if own || cut && t.err != nil {
		return
	}
	t.err = err
}

func (t *connError) cause() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}

// recording wraps TLS credentials to record the results of handshakes.
type recording struct {
	credentials.TransportCredentials
	trouble *connError
}

func (r recording) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := r.TransportCredentials.ClientHandshake(ctx, authority, raw)
	if err != nil {
		r.trouble.note(err)
		return nil, nil, err
	}
	return &firstRead{Conn: conn, trouble: r.trouble}, info, nil
}

func (r recording) Clone() credentials.TransportCredentials {
	return recording{r.TransportCredentials.Clone(), r.trouble}
}

// firstRead records the result of the first read, because in TLS 1.3 the server rejects a client certificate only after the client
// has completed the handshake.
type firstRead struct {
	net.Conn
	trouble *connError
	once    sync.Once
}

func (f *firstRead) Read(b []byte) (int, error) {
	n, err := f.Conn.Read(b)
	f.once.Do(func() { f.trouble.note(err) })
	return n, err
}

// Write checks for the server's reason if it fails before anything was read.
func (f *firstRead) Write(b []byte) (int, error) {
	n, err := f.Conn.Write(b)
	if err != nil {
		f.once.Do(func() {
			f.SetReadDeadline(time.Now().Add(time.Second))
			if _, why := f.Conn.Read(make([]byte, 1)); why != nil {
				f.trouble.note(why)
			}
		})
	}
	return n, err
}
