package run

import (
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/setup"
	"quorate.dev/quorate/internal/render/addon"
)

// Rule proposes the steps for the components of all hosts. On those that are serving, kubeadm's configuration in the cluster is
// updated before the manifests, because manual joins and upgrades start from that, unless it cannot be written.
func Rule(have, want model.Cluster) []plan.Step {
	var awaiting []model.HostID
	config := have.Addons[addon.AddonKubeadm]
	desired, wanted := want.Addons[addon.AddonKubeadm]
	if wanted && config.Or(model.Installed{}).Digest != "" && !model.Same(config, desired) && !have.Writes.Fail() {
		awaiting = have.Serving()
	}
	return precond.EachHost(func(h *model.Host, at precond.Host, c model.Cluster) []plan.Step {
		return propose(h, at, c, slices.Contains(awaiting, at.ID))
	})(have, want)
}

// propose returns steps for the images and services that are not as desired. The ready services of a group share one step. If none is
// ready, only the first is proposed, so that its precondition is reported.
func propose(have *model.Host, at precond.Host, c model.Cluster, awaitsKubeadm bool) (out []plan.Step) {
	if !model.Same(have.Images, at.Want.Images) {
		out = append(out, setup.NewImages(have, at))
	}
	later := withKubelet(have, at.Want)
	for g := range numGroups {
		var ready, not []model.Component
		for v := range model.NumComponents {
			if table[v].group != g || at.Want.Components[v].Disk.Or("") == "" || Fits(have, at.Want, v) || slices.Contains(later, v) ||
				precond.Skips(have, at.Want, v) {
				continue
			}
			if (Step{Host: at, Set: []model.Component{v}}).Need(c) == nil {
				ready = append(ready, v)
			} else {
				not = append(not, v)
			}
		}
		if len(ready) == 0 && len(not) > 0 {
			ready = not[:1]
		}
		ready = apartFromRuntime(have, ready)
		if slices.Contains(ready, model.Kubelet) {
			ready = append(ready, later...)
		}
		if len(ready) > 0 {
			s := New(at, c, have, ready)
			s.awaitsKubeadm = awaitsKubeadm
			out = append(out, s)
		}
	}
	return out
}

// apartFromRuntime gives a running containerd its own step, because its restart may wait at a gate. That must neither delay a repair, nor
// absorb a later change to a load balancer, whose risk was approved separately.
func apartFromRuntime(have *model.Host, ready []model.Component) []model.Component {
	if !slices.Contains(ready, model.Containerd) || !have.Runs(model.Containerd) {
		return ready
	}
	if stopped := slices.DeleteFunc(slices.Clone(ready), have.Runs); len(stopped) > 0 {
		return stopped
	}
	return []model.Component{model.Containerd}
}
