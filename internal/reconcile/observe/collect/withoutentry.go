package collect

import (
	"context"
	"crypto/x509"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/limits"
)

//go:embed past.sh
var pastText string

// mostAddresses is the maximum number of the endpoint's addresses to test.
const mostAddresses = 8

// tryFrom connects to the endpoint from a host. If the name still points to one of quorate's load balancers, the test bypasses that, so
// that clients are never moved to an untested address.
func tryFrom(ctx context.Context, o *observe.Observation, h host.Host, id model.HostID, roots *x509.CertPool) observe.Tried {
	f := o.Facts[id]
	if o.Goal.ResolvesTo(f.HostsBlock) == model.NoRoute {
		return tryAt(ctx, h, o.Goal, roots, o.Goal.File.Spec.ControlPlaneEndpoint) // the host resolves the name itself
	}
	t := tryWithoutEntry(ctx, o, h, id, roots)
	t.Past = true
	return t
}

// tryWithoutEntry determines what the endpoint's name will resolve to without quorate's entry in the hosts file, and tests that.
func tryWithoutEntry(ctx context.Context, o *observe.Observation, h host.Host, id model.HostID, roots *x509.CertPool) observe.Tried {
	g, f := o.Goal, o.Facts[id]
	if was := f.OtherEndpoint(g); was != "" {
		return observe.Tried{Why: "would replace " + was + " while the load balancer kind also changes, and only one of these can change at a " +
			"time: keep the previous controlPlaneEndpoint, apply, and then change it"}
	}
	at, err := resolveWithoutEntry(ctx, h, g, id)
	switch {
	case err != nil:
		return observe.Tried{Err: fmt.Errorf("could not determine what its name resolves to without quorate's entry in /etc/hosts: %w", err)}
	case len(at) == 0:
		return observe.Tried{Silent: true, Why: observe.Unresolved}
	}
	_, vip := topology.ResolvedTo(f.HostsBlock, g.File.EndpointHost(), g.File.Spec.VIPAddress())
	for _, a := range at {
		if why := describeOwnLB(o, id, a.String(), vip); why != "" {
			return observe.Tried{Why: "would resolve to " + why + " through DNS or /etc/hosts once quorate's entry is removed"}
		}
	}
	_, port, _ := net.SplitHostPort(g.File.Spec.ControlPlaneEndpoint)
	var first observe.Tried
	for i, a := range at { // in order, as clients do
		one, cancel := limits.With(ctx, triedFor/time.Duration(len(at)))
		t := tryAt(one, h, g, roots, net.JoinHostPort(a.String(), port))
		cancel()
		if i == 0 || t.Answers {
			first = t
		}
		if t.Answers {
			break
		}
	}
	return first
}

// resolveWithoutEntry resolves the endpoint's name on a host, using the hosts file that it will have after the change.
func resolveWithoutEntry(ctx context.Context, h host.Host, g *goal.Goal, id model.HostID) (at []netip.Addr, err error) {
	ctx, cancel := limits.With(ctx, triedFor)
	defer cancel()
	old, err := h.ReadFile(ctx, goal.HostsPath)
	if err != nil {
		return nil, err
	}
	text := topology.MergeHosts(string(old), g.Hosts[id].System.HostsBlock)
	out, err := host.Output(ctx, h, host.Script{What: "look up the endpoint", Text: pastText, Args: []string{g.File.EndpointHost()},
		Stdin: strings.NewReader(text)})
	if err != nil {
		return nil, err
	}
	for _, l := range inspect.Lines(out) {
		if l == "silent" {
			return nil, errors.New("its DNS server does not respond")
		}
		if a, err := netip.ParseAddr(strings.Fields(l)[0]); err == nil && !slices.Contains(at, a.Unmap()) && len(at) < mostAddresses {
			at = append(at, a.Unmap())
		}
	}
	return at, nil
}

// describeOwnLB describes an address that belongs to one of quorate's load balancers, which are being removed. It returns "" for any other.
func describeOwnLB(o *observe.Observation, id model.HostID, address, vip string) string {
	f := o.Facts[id]
	switch {
	case f.Has(address):
		return "the host itself (" + address + ")"
	case address == vip || address == o.Goal.File.Spec.VIPAddress():
		return "the virtual IP of quorate's load balancers (" + address + ")"
	}
	_, port, _ := net.SplitHostPort(o.Goal.File.Spec.ControlPlaneEndpoint)
	for other, h := range o.Goal.Hosts {
		f := o.Facts[other]
		hasLB := f.Up(model.Nginx) || f.Up(model.Balancer) || f.Up(model.HAProxy)
		if h.Node.Address == address && hasLB && port != o.Goal.Layout.APIServer.Port {
			return fmt.Sprintf("quorate's load balancer on %s (%s)", other, net.JoinHostPort(address, port))
		}
	}
	return ""
}
