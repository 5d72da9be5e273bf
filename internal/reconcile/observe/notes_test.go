package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
)

// A plan lists the changes that an external load balancer needs, even while a host is down.
func TestOutsideLearns(t *testing.T) {
	ob := observetest.Three(t)
	ob.File.Spec.LoadBalancer = spec.LoadBalancer{Kind: spec.ExternalBalancer}
	g := ob.Goal(t)
	o := &Observation{Goal: g, Have: g.Want.Clone()}
	if notes := o.Notes(); len(notes) > 0 {
		t.Errorf("nothing changes: %q", notes)
	}
	o.Have.Edit("cp3", func(h *model.Host) { h.Components[model.APIServer].Disk = model.Is("") })
	o.API.Departed = []kubeapi.Departed{{Name: "dead", Address: "192.0.2.9", Roles: []string{spec.RoleControlPlane}}}
	const want = "add cp3 (192.0.2.3:6443) as a backend once it responds, and remove the backend dead (192.0.2.9:6443)"
	if says := strings.Join(o.Notes(), "\n"); !strings.Contains(says, want) {
		t.Error(says)
	}
}

// An existing HAProxy on a control plane node keeps its port, and the operator is not told to stop it.
func TestHAProxyKeepsItsPort(t *testing.T) {
	ob := observetest.Three(t)
	ob.File.Spec.FormerEndpoints = []string{"api.prod.example:7443"}
	haproxy := func(port string) inspect.Facts {
		return inspect.Facts{Listeners: []inspect.Listener{{Port: port, PID: 7, Process: "haproxy", Unit: "haproxy"}}}
	}
	facts := map[model.HostID]inspect.Facts{"cp1": haproxy("7443")}
	g, err := goal.Build(ob.File, ob.Artifacts, Traits(ob.File, facts, nil))
	if err != nil {
		t.Fatal(err)
	}
	if beside, alone := g.Hosts["cp1"].Inputs.Former(), g.Hosts["cp2"].Inputs.Former(); len(beside) != 0 || len(alone) != 1 {
		t.Errorf("served beside HAProxy: %v; elsewhere: %v", beside, alone)
	}
	g.Hosts["cp1"].Origin = model.FoundPods
	if says := describeAll(portConflicts(g, g.Hosts["cp1"], haproxy("8443"))); !strings.Contains(says, "another port") {
		t.Error(says)
	}
}
