package upgrade

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

func TestPlannedDrains(t *testing.T) {
	tainted := func(key string) kubeapi.NodeStatus {
		return kubeapi.NodeStatus{Taints: []corev1.Taint{{Key: key, Effect: corev1.TaintEffectNoSchedule}}}
	}
	tolerant := strings.Replace(web, `"nodeName"`, `"tolerations": [{"operator": "Exists"}], "nodeName"`, 1)
	volume := func(phase, label string) answers {
		return answers{"persistentvolumes": `{"status": {"phase": "` + phase + `"}, "spec": {"claimRef": {"namespace": "a", "name": "db"},
			"nodeAffinity": {"required": {"nodeSelectorTerms": [
				{"matchExpressions": [{"key": "` + label + `", "operator": "Exists"}]}]}}}}`}
	}
	for name, c := range map[string]struct {
		workers       string // in the file; the cluster has w1 and w2
		w2            kubeapi.NodeStatus
		api           answers
		force         bool
		outage, block string
	}{
		"another worker":     {workers: "w2", api: answers{"pods": web}},
		"it is cordoned":     {workers: "w2", w2: kubeapi.NodeStatus{Cordoned: true}, api: answers{"pods": web}, outage: "w2 is cordoned"},
		"it is tainted":      {workers: "w2", w2: tainted("gpu"), api: answers{"pods": web}, outage: "w2 has the taint gpu:NoSchedule"},
		"the pod tolerates":  {workers: "w2", w2: tainted("gpu"), api: answers{"pods": tolerant}},
		"it is removed, too": {api: answers{"pods": web}, outage: "no node can run a/web"},
		"a new worker":       {workers: "w3", api: answers{"pods": web}},
		"a local volume":     {workers: "w2", api: volume("Bound", "disk"), outage: "volumes of the claims a/db; copy their data off w1"},
		"a released volume":  {workers: "w2", api: volume("Released", "disk")},
		"w2 has the disk": {workers: "w2", w2: kubeapi.NodeStatus{Labels: map[string]string{"disk": ""}},
			api: volume("Bound", "disk")},
		"a zonal volume":     {workers: "w3", api: volume("Bound", "zone")},
		"w3 lacks the disk":  {workers: "w3", api: volume("Bound", "disk"), outage: "a/db"},
		"a volume elsewhere": {workers: "w2", api: volume("Bound", "other")},
		"no pods to move":    {},
		"eviction refused":   {workers: "w2", api: answers{"pods": web, "refused": "denied by policy"}, block: "denied by policy"},
		"forced":             {workers: "w2", api: answers{"pods": web, "refused": "denied by policy"}, force: true},
		"no controller":      {workers: "w2", api: answers{"pods": naked}, block: "--force-drain"},
	} {
		ob, want := whole(), steptest.Want("cp1", c.workers)
		ob.Have = steptest.Observed(steptest.Fresh(want, steptest.Made("cp1", "w1 w2")))
		ob.API.Nodes = map[model.HostID]kubeapi.NodeStatus{"cp1": tainted(kubeapi.ControlPlaneLabel),
			"w1": {Ready: true, Labels: map[string]string{"disk": "w1", "zone": "a"}}, "w2": c.w2}
		p := plan.Make(ob.Have, want, step.Rules())
		PlannedDrains(t.Context(), ob, &p, Sources{Get: c.api.get, DryRunEviction: c.api.evict}, c.force)
		if (p.Risk() == plan.Outage) != (c.outage != "") || (len(p.Blocked) > 0) != (c.block != "") ||
			!strings.Contains(p.Text(), c.outage+c.block) {
			t.Errorf("%s:\n%s", name, p.Text())
		}
	}
}

type stepOnW1 struct {
	plan.Step
	kind string
}

func (s stepOnW1) About() plan.About {
	return plan.About{Kind: s.kind, Host: "w1", Disturbance: plan.Disturbance{Drains: s.kind == "drain", Reboots: s.kind == "roll"}}
}

func TestRollWarnsOfBlockedDrains(t *testing.T) {
	for _, api := range []answers{{"pods": naked}, {"pods": web, "refused": "denied by policy"}} {
		for kind, warns := range map[string]bool{"roll": true, "run": false} {
			ob := whole()
			ob.Have = steptest.Made("cp1", "w1 w2")
			ob.API.Nodes = map[model.HostID]kubeapi.NodeStatus{"cp1": {}, "w1": {Ready: true}, "w2": {}}
			p := plan.Plan{Stages: []plan.Stage{{After: ob.Have, Steps: []plan.Step{stepOnW1{kind: "drain"}, stepOnW1{kind: kind}}}}}
			PlannedDrains(t.Context(), ob, &p, Sources{Get: api.get, DryRunEviction: api.evict}, false)
			if len(p.Blocked) > 0 || strings.Contains(strings.Join(p.Notes, " "), "use --force-drain") != warns {
				t.Errorf("%s: notes %q, blocked %v", kind, p.Notes, p.Blocked)
			}
		}
	}
}
