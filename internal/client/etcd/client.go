package etcd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
)

// Client is connected to one member. It never fails over, because callers need to know which member responded.
type Client struct {
	host     string
	endpoint string
	url      string
	Etcd     *clientv3.Client
	trouble  *connError
}

// Connect returns a client for the member at endpoint (host:port as seen from h), with pki.EtcdTLS or the caller's own
// configuration, or without TLS if that is nil. It connects on the first call, so that is where a failed member shows.
func Connect(ctx context.Context, h host.Dialer, config *tls.Config, endpoint string, options ...grpc.DialOption) (*Client, error) {
	c := &Client{host: h.Name(), endpoint: endpoint, url: "https://" + endpoint, trouble: &connError{}}
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := h.Dial(ctx, "tcp", addr)
		if err != nil {
			c.trouble.note(err) // a success proves nothing yet
		}
		return conn, err
	}
	creds := recording{credentials.NewTLS(config.Clone()), c.trouble}
	if config == nil {
		c.url = "http://" + endpoint
		creds.TransportCredentials = insecure.NewCredentials()
	}
	client, err := clientv3.New(clientv3.Config{
		Context:   context.WithoutCancel(ctx), // Close ends it; each call has its own context
		Endpoints: []string{c.url},
		TLS:       config.Clone(),
		DialOptions: append([]grpc.DialOption{
			grpc.WithContextDialer(dial), grpc.WithTransportCredentials(creds),
			grpc.WithChainUnaryInterceptor(failFast), grpc.WithChainStreamInterceptor(failFastStream),
			// Until it redials, gRPC returns its last failure, by default for up to two minutes.
			grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: 20 * time.Second,
				Backoff: backoff.Config{BaseDelay: time.Second, Multiplier: 1, MaxDelay: time.Second}}),
		}, options...),
		Logger:          zap.NewNop(), // nothing below the CLI prints
		MaxUnaryRetries: 20,           // half a second; callers that need longer retry themselves
		// Through SSH, a failed host causes no error. Keepalives detect it.
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: limits.Stretch(limits.Query),
	})
	if err != nil {
		return nil, fmt.Errorf("%s: connect to etcd at %s: %w", c.host, endpoint, err)
	}
	c.Etcd = client
	return c, nil
}

// Close ends the connection.
func (c *Client) Close() error { return c.Etcd.Close() }

// call runs one request with a deadline. Its error names the host, the endpoint and the cause.
func (c *Client) call(ctx context.Context, doing string, f func(context.Context) error) error {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = limits.With(ctx, limits.EtcdRequest)
		defer cancel()
	}
	return c.explain(doing, f(ctx))
}

// explain wraps an error. If the connection failed, gRPC may report only a timeout, so the connection's own error is preferred.
func (c *Client) explain(doing string, err error) error {
	cause := c.trouble.cause()
	switch {
	case err == nil:
		return nil
	case cause == nil || errors.As(err, new(rpctypes.EtcdError)):
		return fmt.Errorf("%s: %s: etcd at %s: %w", c.host, doing, c.endpoint, err)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return fmt.Errorf("%s: %s: etcd at %s is unreachable: %w (%w)", c.host, doing, c.endpoint, cause, err)
	}
	return fmt.Errorf("%s: %s: etcd at %s is unreachable: %w", c.host, doing, c.endpoint, cause)
}

// failFast overrides clientv3's WaitForReady, so that a refused connection fails immediately instead of timing out.
func failFast(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker,
	opts ...grpc.CallOption) error {
	return invoke(ctx, method, req, reply, cc, append(opts, grpc.WaitForReady(false))...)
}

func failFastStream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, stream grpc.Streamer,
	opts ...grpc.CallOption) (grpc.ClientStream, error) {
	return stream(ctx, desc, cc, method, append(opts, grpc.WaitForReady(false))...)
}
