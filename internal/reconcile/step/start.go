package step

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/driver"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
)

func (s Run) Do(ctx context.Context, e remote.Env) error {
	if err := s.etcdSettled(ctx, e); err != nil {
		return err
	}
	if s.saves {
		if err := saveBefore(ctx, e); err != nil {
			return err
		}
	}
	if have := e.Have.Hosts[s.ID]; slices.Contains(s.Set, model.Kubelet) && unregistered(&have, s.Want, model.Kubelet) {
		if err := remote.RegisterNode(ctx, e); err != nil {
			return err
		}
	}
	if err := s.refreshControllers(ctx, e); err != nil {
		return err
	}
	if err := s.prepareProxy(ctx, e); err != nil {
		return err
	}
	if err := s.releaseKubeVIP(ctx, e); err != nil {
		return err
	}
	defer s.drainMember(ctx, e)()
	return driver.Apply(ctx, e, s.request(e.Have.At(s.ID)))
}

// request tells the drivers what the step has planned.
func (s Run) request(have *model.Host) change.Request {
	restarts := lists.Where(s.Set, func(v model.Component) bool { return turns(have, s.Want, v) })
	return change.Request{Want: s.Want, Set: s.Set, Conflicts: halted(have, s.Want, s.Set), Restarts: restarts, Pods: s.anew}
}

// Diagnose collects the host's diagnostics for services that do not come up.
func (s Run) Diagnose(ctx context.Context, e remote.Env) string {
	var b strings.Builder
	s.eachDiagnosis(ctx, e, func(v model.Component, text string) { fmt.Fprintf(&b, "%s on %s: %s\n", v, s.ID, text) })
	return b.String()
}

func (s Run) eachDiagnosis(ctx context.Context, e remote.Env, use func(model.Component, string)) {
	h, err := e.Desired(s.ID)
	if err != nil {
		return
	}
	for _, v := range s.Set {
		if h.Services[v] == nil {
			continue
		}
		if out, err := service.Diagnose(ctx, e.Host, *h.Services[v]); err == nil && out != "" {
			use(v, out)
		}
	}
}
