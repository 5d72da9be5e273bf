package run

import (
	"cmp"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

var balancer = traits{
	group:   foundation,
	reloads: true,
	ready:   Step.balancerReady,
	fits: func(have, want *model.Host) bool {
		return model.Same(have.Backends, want.Backends) && model.Same(have.EtcdBackends, want.EtcdBackends) && !have.EtcdStale &&
			have.Router.Is(true) == want.Router.Is(true) && (!want.Router.Is(true) || have.VIPHeld.Is(true))
	},
	wrong: func(have *model.Host) string {
		switch {
		case have.Router.Why() != "":
			return "it does not participate in the virtual IP election: " + have.Router.Why()
		case have.Router.Is(true) && !have.VIPHeld.Is(true):
			return cmp.Or(have.VIPHeld.Why(), "no host holds the virtual IP")
		}
		return ""
	},
	runs: func(h, want *model.Host) {
		h.Backends, h.EtcdBackends, h.EtcdStale = want.Backends, want.EtcdBackends, false
		if h.Router = want.Router; want.Router.Is(true) {
			h.VIPHeld = want.VIPHeld
		}
	},
	stopped:     func(h *model.Host) { h.Router = model.Is(false) },
	mustRestart: precond.RestartsRouter,
	halts: func(have, want *model.Host) (out []model.Component) {
		if want.Router.Is(true) && have.Runs(model.Keepalived) {
			out = append(out, model.Keepalived)
		}
		return append(out, endsAPIServer(have, want)...)
	},
}

func (s Step) balancerReady(c model.Cluster, h model.Host) error {
	if !h.Roles.Node() {
		if err := precond.HasCA(h); err != nil {
			return err
		}
	}
	if h.Runs(model.Keepalived) && s.Want.Router.Is(true) {
		if err := s.HandsOver(c); err != nil {
			return err
		}
	}
	return s.localLBReady(c, h, true)
}

// endsAPIServer returns the API server if it must stop before the load balancer changes. One that used a superseded etcd cluster still
// caches its data, and must not be routed to the new one. It also shuts down gracefully before its only route to etcd restarts.
func endsAPIServer(have, want *model.Host) []model.Component {
	through := have.EtcdVia.Or(model.Route{}).Kind == model.LocalBalancer
	if have.Runs(model.APIServer) && (have.EtcdStale || through && precond.RestartsRouter(have, want)) {
		return []model.Component{model.APIServer}
	}
	return nil
}
