package run

import (
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// haproxy needs the cluster's CA certificate, with which it verifies the API servers.
var haproxy = traits{
	group:   foundation,
	reloads: true,
	ready:   Step.haproxyReady,
	halts:   insteadOfBalancer,
	fits:    func(have, want *model.Host) bool { return model.Same(have.Backends, want.Backends) },
	runs:    func(h, want *model.Host) { h.Backends = want.Backends },
	stopped: func(h *model.Host) { h.Backends = model.Is(model.HostSet{}) },
}

// keepalived may start at any time, because it takes the virtual IP only where HAProxy has a healthy backend.
var keepalived = traits{
	group:       foundation,
	uncertified: true,
	reloads:     true,
	ready:       Step.keepalivedReady,
	halts:       insteadOfBalancer,
	fits:        func(have, want *model.Host) bool { return model.Same(have.VIPHeld, want.VIPHeld) },
	wrong:       func(*model.Host) string { return "no load balancer holds the virtual IP" },
	runs:        func(h, want *model.Host) { h.VIPHeld = want.VIPHeld },
}

// haproxyReady requires that a running HAProxy keeps a responding API server. Backends that do not respond yet are allowed, since its
// health checks keep them unused.
func (s Step) haproxyReady(c model.Cluster, h model.Host) error {
	if err := precond.HasCA(h); err != nil {
		return err
	}
	if len(insteadOfBalancer(&h, s.Want)) > 0 {
		if err := s.AnotherCarries(c); err != nil {
			return err
		}
	}
	serving := c.Serving()
	if wants := s.Want.Backends.Or(model.HostSet{}); h.Runs(model.HAProxy) && len(serving) > 0 && !wants.Any(serving) {
		return fmt.Errorf("none of its backend API servers responds (%s)", wants)
	}
	return nil
}

// keepalivedReady makes a running Keepalived wait only for HAProxy, without which the host does not take the virtual IP.
func (s Step) keepalivedReady(c model.Cluster, h model.Host) error {
	if len(insteadOfBalancer(&h, s.Want)) > 0 { // they start in one step
		return s.haproxyReady(c, h)
	}
	if h.Runs(model.Keepalived) && !h.Runs(model.HAProxy) {
		return errors.New("HAProxy is not running there yet, and the virtual IP depends on it")
	}
	return nil
}

// insteadOfBalancer returns quorate-lb if it must stop on a dedicated load balancer host, so that HAProxy and Keepalived can take over
// its port and the virtual IP.
func insteadOfBalancer(have, want *model.Host) []model.Component {
	if have.Runs(model.Balancer) && want.Components[model.Balancer].Disk.Or("") == "" && !want.Roles.Node() {
		return []model.Component{model.Balancer}
	}
	return nil
}
