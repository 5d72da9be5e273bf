package run

import (
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

var apiServer = traits{
	group:   apiServerAlone,
	seconds: 12,
	vital:   true,
	ready:   Step.apiReady,
	fits: func(have, want *model.Host) bool {
		return have.Ready.Is(true) && model.Same(have.EtcdVia, want.EtcdVia)
	},
	wrong: func(have *model.Host) string {
		if have.Ready.Is(false) {
			return "running, but not serving (no restart)"
		}
		return ""
	},
	runs: func(h, want *model.Host) {
		h.EtcdVia, h.Ready, h.ServesName = want.EtcdVia, model.Is(true), model.Is(true)
	},
	stopped: func(h *model.Host) { h.Ready, h.ServesName = model.Is(false), model.Is(false) },
}

func (s Step) apiReady(c model.Cluster, h model.Host) error {
	if err := s.Partitioned(c, h, model.APIServer, h.Ready.Is(true)); err != nil {
		return err
	}
	if !c.Quorum("") {
		return precond.NoQuorum(c, " yet")
	}
	if h.Keyring.Generations != c.Generations {
		return errors.New("it does not have the cluster's latest keys yet")
	}
	if etcd := h.Components[model.Etcd]; etcd.Pod && etcd.HasOlderKeys() &&
		h.Components[model.APIServer].HasOlderKeys() {
		return errors.New("it restarts together with its etcd member")
	}
	running := h.Runs(model.APIServer)
	if err := s.KeptOut(c); err != nil && !running {
		return err
	}
	route := s.Want.EtcdVia.Or(model.Route{})
	if route.Kind != model.EachDirectly {
		return precond.BalancedReady(c, h, route)
	}
	uses := h.EtcdServers()
	for _, id := range route.Backends.List() {
		e := c.Hosts[id]
		if m, known := e.Etcd.Member.Get(); e.Up() && known && (m == model.Learner || m == model.NoMember) {
			// A learner rejects requests, and the etcd client would keep retrying it.
			return fmt.Errorf("the etcd member on %s is not a voter yet", id)
		}
		if running && !uses.Has(id) && !(e.Etcd.Member.Is(model.Voter) && e.Etcd.Healthy.Is(true)) {
			return precond.NotYet(c, id, fmt.Sprintf("the etcd member on %s is not a healthy voter yet", id))
		}
	}
	if h.Ready.Is(true) && s.nginxLacksOthers(c, &h) {
		return errors.New("the nginx on its host does not list the other API servers yet")
	}
	return nil
}
