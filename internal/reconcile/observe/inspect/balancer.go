package inspect

import (
	"encoding/json"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/component"
)

// Balancer is the active configuration and state of a host's quorate-lb.
type Balancer struct {
	Backends []model.HostID // the API servers
	Out      []string       // those that are out of rotation
	Members  []model.HostID // the etcd members
	// Cluster is the etcd cluster ID in its configuration file, and Current means that it has loaded that file.
	Cluster string
	Current bool
	// Virtual are the addresses of its VRRP router, and Router is whether it takes part in the election.
	Virtual []string
	Router  model.Known[bool]
	// Service is what it reports about the failover of the node's connections to the kubernetes Service.
	Service ServiceFailover
}

// ServiceFailover has no State if quorate-lb did not respond, or has no such failover configured.
type ServiceFailover struct{ State, Reason string }

// Works reports whether pods on the node fail over with its load balancer.
func (s ServiceFailover) Works() bool { return s.State == "standby" || s.State == "active" }

var clusterID = regexp.MustCompile(`(?m)^ *clusterID:[^0-9a-f\n]*([0-9a-f]+)`)

// readBalancer parses quorate-lb's health report, given an excerpt of its configuration file and that file's digest.
func readBalancer(health, listeners, sum string) (b Balancer) {
	b.Router = model.Is(false)
	var h struct { // a subset of Health in package lb/admin
		Digest   string                    `json:"digest"`
		Backends map[string][]model.HostID `json:"backends"`
		Out      map[string][]string       `json:"out"`
		Service  ServiceFailover           `json:"service"`
		Virtual  []struct {
			Addresses     []string
			State, Reason string
		} `json:"virtual"`
	}
	if json.Unmarshal([]byte(health), &h) == nil { // the report is empty if it is not running
		b.Backends, b.Members, b.Out = h.Backends[component.APIWay], h.Backends[component.EtcdWay], h.Out[component.APIWay]
		b.Service = h.Service
		for _, r := range h.Virtual {
			b.router(r.Addresses, r.State, r.Reason)
		}
	}
	if m := clusterID.FindStringSubmatch(listeners); m != nil {
		b.Cluster = m[1]
	}
	b.Current = h.Digest != "" && h.Digest == sum
	return b
}

// router records the state of a VRRP router. One that is off because the process lacks the capability counts as absent, since a restart
// fixes that.
func (b *Balancer) router(addresses []string, state, reason string) {
	for _, text := range addresses {
		if p, err := netip.ParsePrefix(text); err == nil {
			b.Virtual = append(b.Virtual, p.Addr().String())
		}
	}
	switch {
	case state != "off":
		b.Router = model.Is(true)
	case strings.Contains(reason, "not permitted"): // EPERM
		b.Router = model.Is(false)
	default:
		b.Router = model.Unknown[bool](reason)
	}
}

// SetBackends records the load balancer's backends in h. If nginx is desired and running, its API servers take precedence.
func (b Balancer) SetBackends(h *model.Host, g *goal.Goal, nginx bool) {
	if !nginx || !h.Runs(model.Nginx) {
		h.Backends = model.Is(model.SetOf(b.Backends...))
	}
	if len(b.Members) == 0 {
		return
	}
	h.EtcdBackends = model.Unknown[model.HostSet]("its load balancer has not loaded its configuration yet")
	if b.Current {
		h.EtcdBackends = model.Is(model.SetOf(b.Members...))
		h.EtcdStale = b.Cluster != g.Base.EtcdCluster
	}
}

// UsesEtcdBalancer reports whether the running API server reaches etcd through the node-local load balancer.
func (f Facts) UsesEtcdBalancer(g *goal.Goal) bool {
	return slices.ContainsFunc(f.EtcdServers, func(url string) bool {
		return strings.HasSuffix(url, "//"+net.JoinHostPort(layout.Loopback, g.Layout.Balancer.EtcdPort))
	})
}

var (
	backend = regexp.MustCompile(`^\s*server\s+([^\s;{]+)`)
	down    = regexp.MustCompile(`\sdown[\s;]`) // marks a server as disabled
)

// Backends returns the API servers in the server lines of an nginx configuration.
func Backends(text, port string) (out []string) {
	for l := range strings.Lines(text) {
		if m := backend.FindStringSubmatch(l); m != nil && strings.HasSuffix(m[1], ":"+port) && !down.MatchString(l) {
			out = append(out, m[1])
		}
	}
	return out
}
