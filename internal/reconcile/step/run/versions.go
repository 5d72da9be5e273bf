package run

import (
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// inTurn enforces the order in which components change version.
func inTurn(o precond.Host, c model.Cluster, h *model.Host, v model.Component) error {
	if h.Spares != o.Want.Spares && h.Components[v].Version != o.Want.Components[v].Version {
		return errors.New("its new binaries are not installed yet")
	}
	switch v {
	case model.Etcd:
		if precond.Changes(h, o.Want, v) && h.Runs(v) &&
			(precond.Votes(*h) || !precond.RollsBack(h, o.Want, v)) { // a stopped member may always start
			return precond.AllMembersServe(c)
		}
	case model.APIServer:
		if h.Ready.Is(true) && (precond.RollsBack(h, o.Want, model.ControllerManager) || precond.RollsBack(h, o.Want, model.Scheduler)) {
			return errors.New("the controller-manager and scheduler that use it must roll back first")
		}
		if precond.Changes(h, o.Want, v) {
			return o.NoneTooOld(c, h, o.Want.Components[v].Version, true)
		}
	case model.ControllerManager, model.Scheduler:
		if precond.Changes(h, o.Want, v) && precond.Changes(h, o.Want, model.APIServer) && !precond.RollsBack(h, o.Want, v) {
			return errors.New("the API server that it uses must get the new version first")
		}
		if precond.Changes(h, o.Want, v) && c.Origins.Cloned(v) { // a hand-written one may use any API server
			return o.NoneTooOld(c, h, o.Want.Components[v].Version, false)
		}
	case model.Kubelet, model.KubeProxy:
		if err := o.NoneTooOld(c, h, o.Want.Components[v].Version, false); err != nil {
			return err
		}
		if precond.Changes(h, o.Want, v) && precond.RepointsKubelet(c, h, o.Want) {
			return errors.New("it must be pointed to the endpoint first")
		}
		if o.DrainsFirst(c, h) {
			return errors.New("its node must be drained first, when its turn comes")
		}
		return podsSettled(o, h)
	}
	return nil
}

// A kubelet identifies a static pod by a hash of its whole structure, which gains fields in each minor version. A kubelet of a different
// minor version therefore recreates all static pods, at a time of its choosing. quorate stops them itself before that kubelet starts. The
// step is then a restart of the host's etcd member and API server, is assessed as one, and is done when they serve again.

// restartingPods returns the static pods that restart together with the given components.
func restartingPods(have, want *model.Host, set []model.Component) (out []model.Component) {
	etcd := have.Components[model.Etcd]
	if set[0] == model.Etcd && etcd.Pod && have.Runs(model.Etcd) &&
		(precond.Changes(have, want, model.Etcd) || etcd.HasOlderKeys()) &&
		have.Runs(model.APIServer) { // it uses only that member, and would leave its clients waiting
		return []model.Component{model.Etcd, model.APIServer}
	}
	// A running kubelet tries the new pod while the old one is still terminating, and then not again for 10 to 15 s.
	if set[0] == model.APIServer && precond.ChangesMinor(have, want, model.APIServer) && have.Components[model.APIServer].Pod {
		return []model.Component{model.APIServer}
	}
	// Only a kubelet that keeps its version may be stopped here. If the step were interrupted, another would be upgraded without a drain.
	mayBeIgnored := func(v model.Component) bool { return change.KubeletMayIgnore(have, want, v) }
	if slices.ContainsFunc(set, mayBeIgnored) && precond.Skips(have, want, model.Kubelet) {
		return lists.Where(set, func(v model.Component) bool { return have.Components[v].Pod })
	}
	if !slices.Contains(set, model.Kubelet) || !precond.ChangesMinor(have, want, model.Kubelet) {
		return nil
	}
	for v := range model.NumComponents {
		if have.Components[v].Pod && have.Runs(v) {
			out = append(out, v)
		}
	}
	return out
}

// withKubelet are the running static pods that get their new version in the step that upgrades their kubelet, which restarts them
// anyway. The API server cannot wait that long, because no kubelet may be newer than an API server. Neither does a new minor
// version of etcd, which has preconditions of its own and ends the chance to roll back.
func withKubelet(have, want *model.Host) []model.Component {
	if !have.Runs(model.Kubelet) || !precond.ChangesKubelet(have, want) || precond.RollsBack(have, want, model.Kubelet) {
		return nil
	}
	return lists.Where([]model.Component{model.Etcd, model.ControllerManager, model.Scheduler}, func(v model.Component) bool {
		if !have.Components[v].Pod || !have.Runs(v) || !precond.Changes(have, want, v) || precond.RollsBack(have, want, v) {
			return false
		}
		return v != model.Etcd || precond.Votes(*have) && !precond.ChangesMinor(have, want, v)
	})
}

// podsSettled requires static pods to be up to date before their kubelet changes minor version, unless they change with it. A stopped
// kubelet does not wait for them, because they need it.
func podsSettled(o precond.Host, h *model.Host) error {
	if !precond.ChangesMinor(h, o.Want, model.Kubelet) || !h.Runs(model.Kubelet) {
		return nil
	}
	for v := range model.NumComponents {
		if o.Want.Components[v].Pod && !Fits(h, o.Want, v) && !slices.Contains(withKubelet(h, o.Want), v) {
			return fmt.Errorf("its static pod %s must be updated first", v)
		}
	}
	return nil
}

// pausesKubelet reports whether the step stops the kubelet, and starts it again unchanged.
func (s Step) pausesKubelet() bool { return len(s.pods) > 0 && !slices.Contains(s.Set, model.Kubelet) }
