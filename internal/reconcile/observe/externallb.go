package observe

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// Tried is what a host got when it tried the endpoint of a load balancer that is
// somebody else's.
type Tried struct {
	Answers bool   // an API server of this cluster
	Why     string // why nothing answers
	// Failed of Of tries got no answer. If others did, the load balancer leads some
	// connections to a server that does not answer.
	Failed, Of int
	// Silent: nothing came back. One that refuses at least says at once that nothing
	// stands behind it.
	Silent bool
	// Past says that it was tried as the name will lead once quorate's line for it has
	// left the hosts file: until then it leads to quorate's own load balancer.
	Past bool
	Led  model.HostSet // control planes whose API servers answered
	Err  error         // it could not be tried

	Shown *x509.Certificate
}

// ServerOf is the control plane that has an API server's certificate.
func (o *Observation) ServerOf(shown *x509.Certificate) (set model.HostSet) {
	if shown == nil {
		return set
	}
	for id, f := range o.Facts {
		block, _ := pem.Decode(f.Files[o.Goal.Layout.PKI.Leaf(pki.APIServer).Cert])
		if block != nil && bytes.Equal(block.Bytes, shown.Raw) {
			set = set.With(id)
		}
	}
	return set
}

// Known says whether an API server answered.
func (t Tried) Known() model.Known[bool] {
	switch {
	case t.Err != nil && t.Past: // nothing is led to what cannot be tried
		return model.Is(false).Because("could not be tested: " + t.Err.Error())
	case t.Err != nil:
		return model.Unknown[bool](t.Err.Error())
	}
	return model.Is(t.Answers).Because(t.Why)
}

// unheard is why a machine that is new cannot be the host: nothing comes back from
// the endpoint. It may refuse while nothing stands behind it.
func unheard(g *goal.Goal, o *Observation, h *goal.Host, id model.HostID, f inspect.Facts) string {
	t, tried := o.Tried[id]
	if !tried || !t.Silent || f.Marker != "" || h.Node.LoadBalancer {
		return ""
	}
	return fmt.Sprintf("from this host, the endpoint %s %s; configure it to accept connections from this host and forward them to %s, or to "+
		"refuse them while those servers do not respond", g.File.Spec.ControlPlaneEndpoint, t.Why, strings.Join(g.Servers(), ", "))
}

// unheardPast: while no API server answers, that none does past quorate's own load
// balancers says nothing of the other one.
func unheardPast(c *model.Cluster) {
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
