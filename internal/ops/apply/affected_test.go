package apply

import (
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// about is a step of which only the description is used.
type about struct {
	plan.Step
	is plan.About
}

func (a about) About() plan.About { return a.is }

// withWorkers is the goal of a cluster with one control plane node and quorate's pod network.
func withWorkers(t *testing.T, workers int) *goal.Goal {
	t.Helper()
	text := `apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: t}
spec:
  kubernetes: {version: v1.36.3}
  controlPlaneEndpoint: api.t.example:8443
  network: {cni: bridge}
  hosts:
    - {name: cp1, address: 192.0.2.11, roles: [control-plane]}
`
	for i := 1; i <= workers; i++ {
		text += fmt.Sprintf("    - {name: w%d, address: 192.0.2.%d, roles: [worker]}\n", i, 20+i)
	}
	return observetest.Parse(t, []byte(text)).Goal(t)
}

// joining is a change that adds the last of some workers, and runs the pod network on all nodes.
func joining(t *testing.T, workers int) *Change {
	before := withWorkers(t, workers-1)
	ob := &observe.Observation{Goal: withWorkers(t, workers), Have: before.Want, Facts: map[model.HostID]inspect.Facts{}}
	for id, h := range before.Hosts {
		ob.Facts[id] = inspect.Facts{Sums: map[string]string{}}
		for _, f := range h.Services[model.PodNetwork].Rendered() {
			ob.Facts[id].Sums[f.Path] = host.Sum(f.Content)
		}
	}
	var st plan.Stage
	for _, id := range ob.Goal.IDs() {
		st.Steps = append(st.Steps, about{is: plan.About{Kind: "run-pod-network", Host: id}})
	}
	return &Change{Seen: ob, plan: plan.Plan{Stages: []plan.Stage{st}}}
}

func TestNodesThatOnlyGetRoutesAreCheckedAsPeers(t *testing.T) {
	for name, c := range map[string]struct {
		workers int
		edit    func(*Change)
		want    string
	}{
		"a small cluster": {4, func(*Change) {}, "[w4 cp1 w1 w2 w3]"},
		"a large cluster": {9, func(*Change) {}, "[w9 cp1 w1 w2 w3]"},
		"another file differs": {9, func(c *Change) { c.Seen.Facts["w7"].Sums[c.Seen.Goal.Layout.PodNetwork.Conflist] = "edited" },
			"[w7 w9 cp1 w1 w2]"},
		"the service is stopped": {9, func(c *Change) {
			c.Seen.Have.Edit("w7", func(h *model.Host) { h.Components[model.PodNetwork].Running = model.Is("") })
		}, "[w7 w9 cp1 w1 w2]"},
		"another step": {9, func(c *Change) {
			c.plan.Stages[0].Steps[7] = about{is: plan.About{Kind: "run-kubelet", Host: "w7"}}
		}, "[w7 w9 cp1 w1 w2]"},
	} {
		change := joining(t, c.workers)
		if c.edit(change); fmt.Sprint(change.toVerify()) != c.want {
			t.Errorf("%s: got %v, want %s", name, change.toVerify(), c.want)
		}
	}
}

func TestControlPlaneChangesAreCheckedFromAWorker(t *testing.T) {
	for _, c := range []struct {
		kind, want string
		w1Ready    bool
	}{
		{"run-kube-apiserver", "[w1]", true},
		{"run-kube-apiserver", "[cp1]", false},
		{"addon-cluster", "[w1]", true},
		{"addon-coredns", "[cp1 w1]", true},
		{"run-kubelet", "[cp1]", true},
	} {
		g := withWorkers(t, 1)
		ob := &observe.Observation{Goal: g, Have: g.Want.Clone()}
		ob.Have.Edit("w1", func(h *model.Host) { h.Node.Ready = model.Is(c.w1Ready) })
		if got := fmt.Sprint(affected(ob, plan.About{Kind: c.kind, Host: "cp1"})); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestNodesThatWereNotReadyDoNotFailARotation(t *testing.T) {
	for workers, want := range map[int]string{1: "[cp1]", 3: "[w2 w3]"} {
		g := withWorkers(t, workers)
		ob := &observe.Observation{Goal: g, Have: g.Want.Clone()}
		ob.Have.Edit("w1", func(h *model.Host) { h.Node.Ready = model.Is(false) })
		if got := fmt.Sprint(representatives(ob, ob)); got != want {
			t.Errorf("%d workers: got %s", workers, got)
		}
	}
}
