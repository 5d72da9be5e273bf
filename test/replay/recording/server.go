package recording

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"quorate.dev/quorate/internal/node/host"
)

// requestTime is longer than quorate waits for a response, so that a request that it gives up on is recorded too.
const requestTime = 35 * time.Second

// Dial connects to a server in this process, which stands in for an API server or an etcd member. etcd's calls are HTTP/2 requests too.
func (h *recordedHost) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return h.real.Dial(ctx, network, addr) }
	e := h.recording.respond(Request{Host: h.config.Address, Name: "dial " + addr}, func() Exchange {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return Exchange{Error: failureOf(err)}
		}
		defer conn.Close()
		return servingCertificate(ctx, conn)
	})
	if e.Error != nil {
		return nil, e.Error
	}

	upstream := &upstream{host: h, addr: addr, transport: &http.Transport{DialContext: dial, ForceAttemptHTTP2: true}}
	upstream.transport.TLSClientConfig = &tls.Config{InsecureSkipVerify: true, // quorate verifies the copy of the certificate
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &upstream.client, nil }}
	server := &http.Server{Handler: upstream, ErrorLog: log.New(io.Discard, "", 0), TLSConfig: &tls.Config{
		ClientAuth:       tls.RequestClientCert,
		GetCertificate:   func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return h.recording.keys.reissued(string(e.Body)) },
		VerifyConnection: upstream.actAs,
	}}
	if err := h.closeLater(server); err != nil {
		return nil, err
	}

	listener := bufconn.Listen(64 << 10)
	go func() { _ = server.ServeTLS(listener, "", "") }() // it ends with ErrServerClosed
	return listener.DialContext(ctx)
}

// servingCertificate records a server's certificate, even if the handshake then fails for lack of a client certificate.
func servingCertificate(ctx context.Context, conn net.Conn) (e Exchange) {
	err := tls.Client(conn, &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(state tls.ConnectionState) error {
		e.Body = Data(encode("CERTIFICATE", state.PeerCertificates[0].Raw))
		return nil
	}}).HandshakeContext(ctx)
	if e.Body == "" {
		e.Error = failureOf(err)
	}
	return e
}

// upstream serves the requests of one connection.
type upstream struct {
	host      *recordedHost
	addr      string
	transport *http.Transport
	client    tls.Certificate
}

// actAs makes the requests to the real server as the same user as quorate.
func (u *upstream) actAs(state tls.ConnectionState) error {
	if u.host.real == nil || len(state.PeerCertificates) == 0 {
		return nil
	}
	cert, err := u.host.recording.keys.reissued(encode("CERTIFICATE", state.PeerCertificates[0].Raw))
	if err == nil {
		u.client = *cert
	}
	return err
}

func (u *upstream) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	request := Request{Host: u.host.config.Address, Name: r.Method + " " + u.addr + r.URL.RequestURI(), Args: r.Header.Get("Accept"),
		Digest: host.Sum(body)}
	e := u.host.recording.respond(request, func() Exchange {
		e := u.forward(r, body)
		if abandoned := r.Context().Err() != nil; abandoned && e.Error != nil { // it only ended because quorate closed the connection
			e.Error = failureOf(context.DeadlineExceeded)
		}
		return e
	})
	if e.Error != nil && errors.Is(e.Error, context.DeadlineExceeded) {
		<-r.Context().Done() // quorate gives up, as it did in the lab
	}
	if e.Error != nil {
		panic(http.ErrAbortHandler)
	}

	maps.Copy(w.Header(), e.Header)
	for name, values := range e.Trailer {
		w.Header()[http.TrailerPrefix+name] = values
	}
	w.WriteHeader(e.Code)
	_, _ = io.WriteString(w, string(e.Body)) // the client reports a failure
}

func (u *upstream) forward(in *http.Request, body []byte) Exchange {
	ctx, cancel := context.WithTimeout(context.Background(), requestTime)
	defer cancel()
	out, err := http.NewRequestWithContext(ctx, in.Method, "https://"+u.addr+in.URL.RequestURI(), bytes.NewReader(body))
	if err != nil {
		return Exchange{Error: failureOf(err)}
	}
	out.Header = in.Header.Clone()
	out.Header.Del("Accept-Encoding")

	response, err := u.transport.RoundTrip(out)
	if err != nil {
		return Exchange{Error: failureOf(err)}
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	response.Header.Del("Content-Length")
	response.Header.Del("Audit-Id")
	return Exchange{Code: response.StatusCode, Header: response.Header, Trailer: response.Trailer, Body: Data(content), Error: failureOf(err)}
}
