package step_test

import (
	"testing"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/reconcile/step/upgrade"
)

var upgradeScenes = []scene{
	{name: "upgrade-batches", made: "cp1 cp2 cp3|w1 w2 w3", file: "cp1 cp2 cp3|w1 w2 w3", batch: 2, then: []string{"upgrade v1.35.2 v1.36.3"}},
	{name: "upgrade-leaves-one-worker", made: "cp1 cp2 cp3|w1 w2", file: "cp1 cp2 cp3|w1 w2", batch: 2,
		then: []string{"upgrade v1.35.2 v1.36.3"}},
	{name: "upgrade-stopped-kubelet", made: "cp1 cp2 cp3|", file: "cp1 cp2 cp3|", was: steptest.Kubeadm, ways: steptest.Kubeadm,
		then: []string{"upgrade v1.35.2 v1.36.3", "stopped cp2 kubelet"}, risk: plan.Exposed},
	{name: "upgrade-adopted", made: "cp1|w1", file: "cp1|w1", was: steptest.KubeadmFixed, ways: steptest.KubeadmFixed, adopted: true,
		then: []string{"upgrade v1.30.3 v1.31.4"}, risk: plan.Outage},
	{name: "upgrade-handmade", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", handmade: true, then: []string{"upgrade v1.35.2 v1.36.3"}},
	{name: "upgrade-intermediate", made: "cp1 cp2 cp3|w1 w2", file: "cp1 cp2 cp3|w1 w2", was: steptest.Kubeadm, ways: steptest.Kubeadm,
		then: []string{"upgrade v1.34.3 v1.35.2", "skipping w2 v1.32.3", "stopped w1 kubelet"}},
	{name: "upgrade-old-kubelets", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.Kubeadm, ways: steptest.Kubeadm,
		then: []string{"upgrade v1.23.6 v1.24.3", "skipping w1 v1.23.6"}},
	{name: "upgrade-patch", made: "cp1 cp2 cp3|w1 w2", file: "cp1 cp2 cp3|w1 w2", batch: 2, then: []string{"upgrade v1.36.2 v1.36.3"}},
	{name: "emulate", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", then: []string{"emulate v1.35.2 v1.36.3-as-1.35"}},
	{name: "emulate-back", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", then: []string{"emulate v1.36.3-as-1.35 v1.35.2"}},
	{name: "emulate-too-late", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", then: []string{"emulate v1.36.3 v1.36.3-as-1.35"}},
	{name: "etcd-minor", made: "cp1 cp2 cp3|", file: "cp1 cp2 cp3|", then: []string{"etcd 3.7.5 3.6.18 3.6.18 3.6.18"}, risk: plan.Exposed},
	{name: "etcd-leader-last", made: "cp1 cp2 cp3|", file: "cp1 cp2 cp3|", then: []string{"etcd 3.6.18 3.6.8 3.6.8 3.6.8", "leads cp1"},
		risk: plan.Exposed},
	{name: "etcd-minor-too-early", made: "cp1 cp2 cp3|", file: "cp1 cp2 cp3|", then: []string{"etcd 3.7.5 3.6.8 3.6.8 3.6.8"}},
	{name: "etcd-minor-back", made: "cp1 cp2 cp3|", file: "cp1 cp2 cp3|", then: []string{"etcd 3.6.18 3.7.5 3.7.5 3.6.18"},
		risk: plan.Exposed},
	{name: "etcd-minor-no-way-back", made: "cp1 cp2 cp3|", file: "cp1 cp2 cp3|", then: []string{"etcd 3.6.18 3.7.5 3.7.5 3.7.5"}},
}

// upgrades sets the version of all Kubernetes components to from, and the desired one to to.
func upgrades(c *model.Cluster, w model.Cluster, from, to string) {
	for _, id := range c.IDs() {
		for _, v := range []model.Component{model.APIServer, model.ControllerManager, model.Scheduler, model.Kubelet, model.KubeProxy} {
			if c.Hosts[id].Components[v].Running.Not("") {
				c.Edit(id, func(h *model.Host) { h.Components[v].Version = from })
				w.Edit(id, func(h *model.Host) { h.Components[v].Version, h.Binaries = to, model.Is(to) })
			}
		}
	}
	if c.Origins.AdoptedKubeadm() {
		c.Addons[goal.ProxyAddon], w.Addons[goal.ProxyAddon] = model.Valid(from), model.Valid(to)
	}
	for _, id := range c.IDs() {
		if is := c.Hosts[id]; is.Origin.Found() {
			w.Edit(id, func(h *model.Host) { h.Spares, h.Binaries = to, is.Binaries })
		}
	}
	*c = upgrade.Behind(*c, w)
}

// versioned applies an event of an upgrade scene.
func versioned(c *model.Cluster, w model.Cluster, words []string) {
	id := model.HostID(words[1])
	edit := func(change func(*model.Host)) { c.Edit(id, change) }
	switch words[0] {
	case "version", "older": // the file now specifies 1.36.3 and etcd 3.6.8, or the reverse
		for v := range model.NumComponents {
			edit(func(h *model.Host) {
				to := w.Hosts[id]
				is, shall := "v1.35.2", "v1.36.3"
				switch {
				case h.Components[v].Running.Is(""), v == model.Nginx, v == model.PodNetwork, v == model.Containerd:
					return
				case v == model.Etcd:
					is, shall = "3.6.6", "3.6.8"
				}
				if words[0] == "older" {
					is, shall = shall, is
				}
				h.Components[v].Version = is
				to.Components[v].Version, to.Components[v].Running = shall, model.Is(shall)
				to.Binaries = model.Is("other")
				w.Put(id, to)
			})
		}
	case "upgrade":
		upgrades(c, w, words[1], words[2])
	case "emulate": // the control plane's version, and the desired one
		for _, cp := range w.Critical() {
			for _, v := range []model.Component{model.APIServer, model.ControllerManager, model.Scheduler} {
				c.Edit(cp, func(h *model.Host) { h.Components[v].Version = words[1] })
				w.Edit(cp, func(h *model.Host) { h.Components[v].Version = words[2] })
			}
		}
		*c = upgrade.Behind(*c, w)
	case "etcd": // the file's version, then each member's
		for i, cp := range w.Critical() {
			c.Edit(cp, func(h *model.Host) { h.Components[model.Etcd].Version = words[2+i] })
			w.Edit(cp, func(h *model.Host) { h.Components[model.Etcd].Version = words[1] })
		}
		*c = upgrade.Behind(*c, w)
	case "skipping": // another minor version follows, which allows kubelets that are two behind the desired ones
		edit(func(h *model.Host) { h.Components[model.Kubelet].Version = words[2] })
		for _, node := range w.IDs() {
			w.Edit(node, func(h *model.Host) { h.OldestKubelet = release.Minor(h.Components[model.Kubelet].Version) - 2 })
		}
	case "leads":
		c.Leader = id
	case "outdated":
		c.Addons[words[1]] = model.Valid("older")
	case "ahead": // an upgrade has reached this node, and the file has the old version again
		for _, v := range []model.Component{model.APIServer, model.ControllerManager, model.Scheduler} {
			for _, cp := range w.Critical() {
				c.Edit(cp, func(h *model.Host) { h.Components[v].Version = "v1.35.2" })
				w.Edit(cp, func(h *model.Host) { h.Components[v].Version = "v1.35.2" })
			}
			edit(func(h *model.Host) { h.Components[v].Version, h.Components[v].Running = "v1.36.3", model.Is("newer") })
		}
	}
}

// The engine may observe that a node is uncordoned while it still waits for the end of that step.
func TestNextDrainWaitsForThePreviousNode(t *testing.T) {
	p, nodes := scene{made: "cp1 cp2 cp3|w1 w2", file: "cp1 cp2 cp3|w1 w2", then: []string{"upgrade v1.35.2 v1.36.3"}}.plan(), 0
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			if s.About().Kind != "settle" {
				continue
			}
			nodes++
			next, _ := plan.Next(st.After, p.Want, step.Rules(), []plan.Step{s})
			for _, early := range next.Steps {
				if early.About().Kind == "drain" {
					t.Errorf("%s starts during %s", early.About().Key(), s.About().Key())
				}
			}
		}
	}
	if nodes != 5 {
		t.Errorf("%d of five nodes are uncordoned", nodes)
	}
}
