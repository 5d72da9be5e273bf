package kubeapi

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/limits"
)

// Credentials authenticate the client and verify the server. All are PEM.
type Credentials struct {
	CA, Cert, Key []byte
	EvenIfExpired bool // accept an expired server certificate
}

// Client is connected to one API server through a host. Every error names both. It is safe for concurrent use.
type Client struct {
	host, addr string
	ca         []byte
	Rest       *rest.RESTClient
	transport  *http.Transport
	resources  sync.Map // the discovery cache: resources by group version
}

// Connect returns a client for the API server at addr as seen from h, such as 127.0.0.1:6443 on a control plane node. serverName
// is the name to verify in its certificate; "" means addr's host. It sends nothing yet.
func Connect(h host.Dialer, addr, serverName string, c Credentials) (*Client, error) {
	fail := func(err error) (*Client, error) {
		return nil, fmt.Errorf("%s: connect to the API server at %s: %w", h.Name(), addr, err)
	}
	config, err := pki.ClientTLS(c.CA, c.Cert, c.Key)
	if err != nil {
		return fail(err)
	}
	if serverName == "" {
		if serverName, _, err = net.SplitHostPort(addr); err != nil {
			return fail(err)
		}
	}
	config.ServerName = serverName
	// rest.Config's transport is cached for the life of the process, which would keep the host's connection open.
	tr := &http.Transport{
		DialContext:         func(ctx context.Context, _, _ string) (net.Conn, error) { return h.Dial(ctx, "tcp", addr) },
		TLSClientConfig:     config,
		TLSHandshakeTimeout: limits.Stretch(10 * time.Second),
		ForceAttemptHTTP2:   true,
		// Pings detect a server that fails without closing the connection.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: limits.Stretch(limits.Query)},
	}
	if c.EvenIfExpired {
		tr.TLSClientConfig = pki.EvenIfExpired(tr.TLSClientConfig, serverName)
	}
	rc, err := restClient("https://"+addr, tr)
	if err != nil {
		return fail(err)
	}
	return &Client{host: h.Name(), addr: addr, ca: c.CA, Rest: rc, transport: tr}, nil
}

func restClient(url string, tr http.RoundTripper) (*rest.RESTClient, error) {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, appsv1.AddToScheme} {
		if err := add(scheme); err != nil {
			return nil, err
		}
	}
	return rest.UnversionedRESTClientForConfigAndClient(&rest.Config{
		Host:          url,
		UserAgent:     "quorate",
		QPS:           -1, // the server does the rate limiting
		ContentConfig: rest.ContentConfig{NegotiatedSerializer: serializer.NewCodecFactory(scheme).WithoutConversion()},
	}, &http.Client{Transport: olderServers{untimedBodies{tr}}})
}

// Close ends the client's connections; the host stays open.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// Deployment returns a Deployment's ready and desired replicas, or fs.ErrNotExist. It counts the ready pods too, because the status is
// not updated while no controller manager leads, as after the removal of the leader's node.
func (c *Client) Deployment(ctx context.Context, namespace, name string) (ready, want int, err error) {
	var d appsv1.Deployment
	if err := c.get(ctx, "/apis/apps/v1/namespaces/"+namespace+"/deployments/"+name, &d); err != nil {
		return 0, 0, err
	}
	want = 1
	if d.Spec.Replicas != nil {
		want = int(*d.Spec.Replicas)
	}
	if d.Status.ReadyReplicas == 0 || d.Status.ObservedGeneration < d.Generation { // none is ready, or the status is of an older generation
		return 0, want, nil
	}
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	pods, err := c.labelled(ctx, namespace, metav1.FormatLabelSelector(d.Spec.Selector))
	return min(int(d.Status.ReadyReplicas), len(ReadyOn(pods))), want, err
}

func (c *Client) get(ctx context.Context, path string, into runtime.Object) error {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	accept := runtime.ContentTypeJSON
	if _, large := into.(*corev1.NodeList); large { // cheaper for both sides
		accept = runtime.ContentTypeProtobuf + ", " + accept
	}
	send := func(ctx context.Context) rest.Result {
		return c.Rest.Get().AbsPath(path).SetHeader("Accept", accept).Do(ctx)
	}
	return c.failed("read "+path, hedged(ctx, send).Into(into))
}

// Raw returns the response body of a GET.
func (c *Client) Raw(ctx context.Context, path string, params map[string]string) ([]byte, error) {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	r := c.Rest.Get().AbsPath(path)
	for k, v := range params {
		r = r.Param(k, v)
	}
	body, err := r.Do(ctx).Raw()
	return body, c.failed("read "+path, err)
}

// DryRunCreate submits an object in JSON to admission without storing it. Like Raw, it returns the response body even on failure.
func (c *Client) DryRunCreate(ctx context.Context, collection, object string) ([]byte, error) {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	body, err := c.Rest.Post().AbsPath(collection).Param("dryRun", metav1.DryRunAll).SetHeader("Content-Type", runtime.ContentTypeJSON).
		Body([]byte(object)).Do(ctx).Raw()
	return body, c.failed("dry run in "+collection, err)
}

func (c *Client) patch(ctx context.Context, path string, kind types.PatchType, body []byte) error {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	r := c.Rest.Patch(kind).AbsPath(path).Param("fieldManager", fieldManager).Body(body)
	if kind == types.ApplyPatchType {
		r = r.Param("force", "true")
	}
	return c.failed("write "+path, r.Do(ctx).Error())
}

// remove deletes an object, if it exists.
func (c *Client) remove(ctx context.Context, path string) error {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	err := c.Rest.Delete().AbsPath(path).Do(ctx).Error()
	if apierrors.IsNotFound(err) {
		return nil
	}
	return c.failed("delete "+path, err)
}

// failed adds the host and server to an error. A NotFound response is also fs.ErrNotExist; an unresponsive server never is.
func (c *Client) failed(what string, err error) error {
	if err == nil {
		return nil
	}
	if apierrors.IsNotFound(err) {
		err = fmt.Errorf("%w: %w", fs.ErrNotExist, err)
	}
	return fmt.Errorf("%s: API server %s: %s: %w", c.host, c.addr, what, err)
}
