package failover

import (
	"net/netip"
	"slices"

	"quorate.dev/quorate/internal/lb/config"
)

// Path is where the load balancer's admin listener takes a Poll, and responds with a Verdict.
const Path = "/failover"

// Verdict is what the load balancer knows about the backends, by name.
type Verdict struct {
	Ready  []string `json:"ready,omitempty"`
	Out    []string `json:"out,omitempty"`    // they get no new connections
	Failed []string `json:"failed,omitempty"` // those of Out whose connections have to be reset
}

// Equal reports whether nothing has changed.
func (v Verdict) Equal(w Verdict) bool {
	return slices.Equal(v.Ready, w.Ready) && slices.Equal(v.Out, w.Out) && slices.Equal(v.Failed, w.Failed)
}

// Poll asks for the verdict. The response is delayed briefly if that still equals Known.
type Poll struct {
	Known  Verdict `json:"known"`
	Status Status  `json:"status"`
}

// The states of the failover.
const (
	Standby = "standby" // it works, and leaves all connections to kube-proxy
	Active  = "active"  // it keeps connections away from a server
	Off     = "off"     // it does not work
)

// Status is the state of the failover, and the reason for any state but Standby.
type Status struct {
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
}

// routes say where the Service's connections go. The zero value leaves them to kube-proxy.
type routes struct{ ready, failed []netip.AddrPort }

// routes takes addresses only from the configuration, because any local process could have sent the verdict.
func (v Verdict) routes(backends []config.Backend) (r routes) {
	out := false
	for _, b := range backends {
		at := netip.MustParseAddrPort(b.Address)
		switch {
		case slices.Contains(v.Failed, b.Name):
			r.failed = append(r.failed, at)
		case slices.Contains(v.Ready, b.Name):
			r.ready = append(r.ready, at)
		}
		out = out || slices.Contains(v.Out, b.Name)
	}
	if !out || len(r.ready) == 0 {
		return routes{}
	}
	return r
}

func (r routes) equal(o routes) bool {
	return slices.Equal(r.ready, o.ready) && slices.Equal(r.failed, o.failed)
}
