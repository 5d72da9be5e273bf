package collect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/limits"
)

// firstTries is how many connections each host makes in the first observation, so that the load balancer picks several backends.
const firstTries = 3

// triedFor is the timeout for one attempt. HAProxy retries a server that refuses connections three times, a second apart.
const triedFor = 6 * time.Second

// testEndpoint tests the endpoint of an external load balancer from each of the given nodes that responds.
func (o *Observer) testEndpoint(ctx context.Context, out *observe.Observation, shared *pki.Shared,
	ids []model.HostID) map[model.HostID]observe.Tried {
	if out.Goal.File.Spec.LoadBalancer.Kind != spec.ExternalBalancer {
		return nil
	}
	var roots *x509.CertPool
	if shared != nil {
		roots = x509.NewCertPool()
		roots.AppendCertsFromPEM(shared.CA.Cert)
	}
	times := 1
	if o.tried == nil {
		times = firstTries
	}
	var wg sync.WaitGroup
	got := make([]observe.Tried, len(ids))
	for i, id := range ids {
		got[i].Err = errors.New("its host does not respond")
		h, to := o.Hosts[id], out.Goal.Want.Hosts[id]
		if f, seen := out.Facts[id]; h == nil || !seen || f.Err != nil || out.Pending[id] || !to.Roles.Node() {
			continue
		}
		wg.Go(func() {
			tries := make([]observe.Tried, times)
			host.Each(tries, func(n int, _ observe.Tried) { // in parallel; round robin sends each to a different backend
				tries[n] = tryFrom(ctx, out, h, id, roots)
				tries[n].Led = out.ServerOf(tries[n].Shown)
			})
			got[i] = verdict(tries)
		})
	}
	wg.Wait()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.tried == nil {
		o.tried = map[model.HostID]observe.Tried{}
	}
	for i, id := range ids {
		o.tried[id] = got[i]
	}
	return maps.Clone(o.tried)
}

// verdict combines the attempts from one host. One success is enough, except when bypassing quorate's own load balancer: clients must not
// be moved to an endpoint that fails intermittently.
func verdict(tries []observe.Tried) (t observe.Tried) {
	var silent, bad, untried []observe.Tried
	for _, one := range tries {
		switch {
		case one.Answers:
			t.Answers, t.Past = true, one.Past
			t.Led = t.Led.With(one.Led.List()...)
		case one.Err != nil:
			untried = append(untried, one)
		case one.Silent:
			silent = append(silent, one)
		default:
			bad = append(bad, one)
		}
	}
	t.Failed, t.Of = len(silent)+len(bad), len(tries)-len(untried)
	worst := slices.Concat(silent, bad, untried)
	if len(worst) == 0 {
		return t
	}
	t.Why = worst[0].Why
	if !t.Answers || t.Past {
		t.Answers, t.Past, t.Silent, t.Err = false, worst[0].Past, worst[0].Silent, worst[0].Err
	}
	return t
}

// tryAt connects to an address, and verifies that it serves this cluster's certificate for the endpoint's name.
func tryAt(ctx context.Context, h host.Host, g *goal.Goal, roots *x509.CertPool, to string) observe.Tried {
	ctx, cancel := limits.With(ctx, triedFor)
	defer cancel()
	conn, err := h.Dial(ctx, "tcp", to)
	if err != nil {
		return notConnected(ctx, err)
	}
	defer conn.Close()
	if roots == nil { // there is no CA yet, so trust nothing
		roots = x509.NewCertPool()
	}
	client := tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: g.File.EndpointHost(), MinVersion: tls.VersionTLS12})
	err = client.HandshakeContext(ctx)
	var other *tls.CertificateVerificationError
	switch {
	case err == nil:
		return observe.Tried{Answers: true, Shown: client.ConnectionState().PeerCertificates[0]}
	case errors.As(err, &other):
		return observe.Tried{Why: "points to something that is not an API server of this cluster: " + other.Err.Error()}
	case ctx.Err() != nil:
		return observe.Tried{Silent: true, Why: fmt.Sprintf("accepts connections, but nothing responds within %v", triedFor)}
	case errors.As(err, new(tls.RecordHeaderError)):
		return observe.Tried{Why: "does not speak TLS"}
	}
	return observe.Tried{Why: "closes connections immediately: no backend responds"}
}

// notConnected classifies a failed connection by sshd's message, which quotes the operating system's error (OpenSSH, channels.c).
func notConnected(ctx context.Context, err error) observe.Tried {
	mentions := func(some ...string) bool {
		return slices.ContainsFunc(some, func(s string) bool { return strings.Contains(strings.ToLower(err.Error()), s) })
	}
	switch {
	case mentions("refused"):
		return observe.Tried{Why: "refuses connections: it has no backends or is not running"}
	case mentions("name or service not known", "name resolution", "no address associated", "unknown host"):
		return observe.Tried{Silent: true, Why: observe.Unresolved}
	case errors.Is(ctx.Err(), context.DeadlineExceeded) || mentions("timed out"):
		return observe.Tried{Silent: true, Why: fmt.Sprintf("does not respond within %v", triedFor)}
	case mentions("no route to host", "unreachable"):
		return observe.Tried{Silent: true, Why: "is unreachable: there is no route to its address"}
	}
	return observe.Tried{Err: err}
}
