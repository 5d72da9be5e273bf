package step

import (
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/lists"
)

// A kubelet identifies a static pod by a hash of its whole structure, which gains fields in each minor version. A kubelet of a different
// minor version therefore recreates all static pods, at a time of its choosing. quorate stops them itself before that kubelet starts. The
// step is then a restart of the host's etcd member and API server, is assessed as one, and is done when they serve again.

// podsAnew returns the static pods that restart together with the given components.
func podsAnew(have, want *model.Host, set []model.Component) (out []model.Component) {
	etcd := have.Components[model.Etcd]
	if set[0] == model.Etcd && etcd.Pod && have.Runs(model.Etcd) &&
		(precond.Changes(have, want, model.Etcd) || etcd.Running == model.OlderKeys()) &&
		have.Runs(model.APIServer) { // it uses only that member, and would leave its clients waiting
		return []model.Component{model.Etcd, model.APIServer}
	}
	// A running kubelet tries the new pod while the old one is still terminating, and then not again for 10 to 15 s.
	if set[0] == model.APIServer && precond.ChangesMinor(have, want, model.APIServer) && have.Components[model.APIServer].Pod {
		return []model.Component{model.APIServer}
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
func podsSettled(o on, h *model.Host) error {
	if !precond.ChangesMinor(h, o.Want, model.Kubelet) || !h.Runs(model.Kubelet) {
		return nil
	}
	for v := range model.NumComponents {
		if o.Want.Components[v].Pod && !fits(h, o.Want, v) && !slices.Contains(withKubelet(h, o.Want), v) {
			return fmt.Errorf("its static pod %s must be updated first", v)
		}
	}
	return nil
}

// pausesKubelet reports whether the step stops the kubelet, and starts it again unchanged.
func (s Run) pausesKubelet() bool { return len(s.anew) > 0 && !slices.Contains(s.Set, model.Kubelet) }

// addonInTurn returns why an installed add-on cannot be changed yet: kubeadm must have the desired version, no pod may be newer than an
// API server, and the nodes must have the images, since they do not pull them.
func addonInTurn(have, want model.Cluster, at on, name string) error {
	pods := name == addon.AddonKubeProxy || name == addon.AddonCNI || slices.Contains(workloads, name)
	is, h := have.Addons[name].Or(model.Installed{}).Digest, have.Hosts[at.ID]
	switch {
	case name == goal.ProxyAddon, name == goal.DNSAddon:
	case is == "" || is == want.Addons[name].Or(model.Installed{}).Digest || !pods && name != addon.AddonKubeadm:
		return nil
	case model.Differs(h.Binaries, at.Want.Binaries):
		return errors.New("its binaries are not installed yet")
	case !pods:
		return nil
	}
	// A node that is down never gets its new pod, and counts against the DaemonSet's maxUnavailable, so the rollout would stall.
	for _, id := range have.IDs() {
		if n := have.Hosts[id]; name == addon.AddonCNI && n.Node.Registered.Is(true) && !n.Up() && !n.Unlisted {
			return precond.NotYet(have, id, "the network plugin is updated only while all nodes are reachable")
		}
	}
	for _, id := range want.Order() {
		if n := have.Hosts[id]; n.LeftOut == "" && n.Node.Registered.Is(true) && n.Images.Known() &&
			!model.Same(n.Images, want.Hosts[id].Images) {
			return fmt.Errorf("%s does not have its images yet", id)
		}
	}
	return at.NoneTooOld(have, &h, at.Want.Components[model.APIServer].Version, false)
}
