package observe

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// Tried is the result of testing the endpoint of an external load balancer from one host.
type Tried struct {
	Answers bool   // an API server of this cluster responded
	Why     string // why an attempt failed
	// Failed is how many of Of attempts failed. If others succeeded, the load balancer routes some connections to a server that does not
	// respond.
	Failed, Of int
	// Silent means that there was no response at all. A refused connection, in contrast, shows at once that there is no backend.
	Silent bool
	// Past means that the test bypassed quorate's entry in the hosts file, which still points the name to quorate's own load balancer.
	Past bool
	Led  model.HostSet // the control plane nodes whose API servers responded
	Err  error         // the test could not be run

	Shown *x509.Certificate
}

// Unresolved is the reason given for a name that does not resolve.
const Unresolved = "cannot be resolved on that host (DNS or /etc/hosts)"

// ServerOf returns the control plane nodes that have the given API server certificate.
func (o *Observation) ServerOf(shown *x509.Certificate) (set model.HostSet) {
	if shown == nil {
		return set
	}
	for id, f := range o.Facts {
		block, _ := pem.Decode(f.Files[o.Goal.Layout.PKI.Leaf(pki.APIServer).Cert])
		inUse := slices.ContainsFunc(f.Inventory.Components[model.APIServer].Credentials, func(c inventory.Credential) bool {
			return bytes.HasPrefix(c.PEM, pki.PEM(shown))
		})
		if inUse || (block != nil && bytes.Equal(block.Bytes, shown.Raw)) {
			set = set.With(id)
		}
	}
	return set
}

// Known returns whether an API server responded.
func (t Tried) Known() model.Known[bool] {
	switch {
	case t.Err != nil && t.Past: // never move clients to an untested address
		return model.Is(false).Because("could not be tested: " + t.Err.Error())
	case t.Err != nil:
		return model.Unknown[bool](t.Err.Error())
	}
	return model.Is(t.Answers).Because(t.Why)
}

// endpointProblem returns the obstacle for a new host that gets no response from the endpoint. Refused connections are fine, since the load
// balancer may have no backends yet.
func endpointProblem(g *goal.Goal, o *Observation, h *goal.Host, id model.HostID, f inspect.Facts) model.Problem {
	t, tried := o.Tried[id]
	if !tried || !t.Silent || f.Marker != "" || h.Node.LoadBalancer {
		return model.Problem{}
	}
	unresolved := t.Why == Unresolved || h.Node.ControlPlane && len(f.EndpointAt) == 0 // a DNS timeout looks like a silent load balancer
	if proxies := o.workerProxies(g); len(proxies) > 0 {
		return model.Problemf("from this host, the endpoint %s %s. It would not get a copy of %s",
			g.File.Spec.ControlPlaneEndpoint, t.Why, proxies[0].Name).
			WithFix("set loadBalancer.kind: local, which gives each node a route to all API servers")
	}
	if at := slices.DeleteFunc(o.EndpointAddresses(g.File), inspect.Loopback); unresolved && len(at) == 1 {
		return model.Problemf("it cannot resolve the endpoint's name, which is %s on other nodes", at[0]).
			WithFix("correct its DNS, or add the line \"%s %s\" to its /etc/hosts", at[0], g.File.EndpointHost())
	}
	return model.Problemf("from this host, the endpoint %s %s", g.File.Spec.ControlPlaneEndpoint, t.Why).
		WithFix("configure it to accept connections from this host and forward them to %s, or to refuse them while those "+
			"servers do not respond", strings.Join(g.Servers(), ", "))
}

// discountEndpointTests marks failed tests that bypassed quorate's load balancers as unknown while no API server is serving, because they
// then prove nothing about the external one.
func discountEndpointTests(c *model.Cluster) {
	if len(c.Serving()) > 0 {
		return
	}
	for _, id := range c.IDs() {
		if h := c.Hosts[id]; h.EndpointUp.Is(false) && h.NameResolvesTo.Not(model.NoRoute) {
			h.EndpointUp = model.Unknown[bool]("no API server responds")
			c.Put(id, h)
		}
	}
}
