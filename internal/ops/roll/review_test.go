package roll

import (
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/nodes"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// TestFaultsAgainstOperations gives every operation the same plan, which drains and reboots a host, and lists those that refuse it.
func TestFaultsAgainstOperations(t *testing.T) {
	const ordinary, others = "apply rotate roll drill leave", "roll drill leave"
	responds := func(sections ...string) func(*fakeCluster) { return func(c *fakeCluster) { c.sections = sections } }
	has := func(id model.HostID, edit func(*model.Host)) func(*fakeCluster) {
		return func(c *fakeCluster) { c.seen.Have.Edit(id, edit) }
	}
	reports := func(f inspect.Facts) func(*fakeCluster) { return func(c *fakeCluster) { c.seen.Facts["w2"] = f } }
	moves := func(m model.Move) func(*fakeCluster) {
		m.From = model.SetOf("192.0.2.9")
		return has("w2", func(h *model.Host) { h.Move = m })
	}
	recovers := func(r model.RecoveryState) func(*fakeCluster) {
		r.Chosen = model.Recovery{ID: "1", NewHosts: steptest.Hosts("cp2")}
		return has("cp2", func(h *model.Host) { h.Etcd.Recovery = r })
	}
	demotes := func(begun bool) func(*fakeCluster) {
		return has("w2", func(h *model.Host) {
			h.BecomesWorker = true
			h.DemotionBegun = begun
		})
	}
	drained := func(cordonedBefore bool) func(*fakeCluster) {
		return func(c *fakeCluster) {
			c.seen.API.Nodes["w2"] = kubeapi.NodeStatus{Ready: true, Leaving: true, Unschedulable: true, Cordoned: cordonedBefore}
		}
	}
	rolls := func(running bool) func(*fakeCluster) {
		return func(c *fakeCluster) {
			c.seen.Facts["cp2"] = inspect.Facts{Marker: "t", Rolling: running, Roll: `{"serial": 1, "remaining": ["cp2"], "current": {"cp2": {}}}`}
		}
	}

	for _, tc := range []struct {
		name      string
		fault     func(*fakeCluster)
		refusedBy string
	}{
		{"none", responds(), ""},
		{"--force-new-cluster", responds("force-new-cluster", "/etcd.yaml"), ordinary},
		{"a damaged checkpoint", responds("checkpoints", "/cpu_manager_state"), ordinary},
		{"swap at boot", responds("swap-at-boot", "/swap.img", "kubelet-config 0", "{}"), ordinary},
		{"CRI disabled", responds("cri disabled", "/config.toml"), ordinary},
		{"an expired certificate", func(c *fakeCluster) {
			c.seen.Facts["w1"] = inspect.Facts{Marker: "t", KubeletCert: &x509.Certificate{NotAfter: time.Now().Add(-time.Hour)}}
		}, ordinary},
		{"pods would not be replaced", func(c *fakeCluster) { c.deniesPods = true }, ordinary},
		{"the only replica is tied to the node", func(c *fakeCluster) { c.nodeSelector = `"disk": "w1"` }, ordinary},
		{"the endpoint is the node's address", func(c *fakeCluster) {
			c.seen.Have.Fixed = []model.FixedClient{{Name: "clients of the endpoint", Hosts: steptest.Hosts("cp1")}}
		}, ordinary + " reset"},
		{"a recovery", recovers(model.RecoveryState{Aside: true}), others},
		{"a restore", recovers(model.RecoveryState{InPlace: true}), others},
		{"an address change", moves(model.Move{Begun: true}), others},
		{"a host that keeps its old address", moves(model.Move{Begun: true, Finished: true}), "leave"},
		{"a trial of kubelet settings", has("w2", func(h *model.Host) { h.KubeletSettings.Unverified = true }), others},
		{"a demotion that has not begun", demotes(false), ""},
		{"a demotion that has stopped", demotes(true), others},
		{"a node that apply has cordoned", drained(false), others},
		{"a node that was cordoned before", drained(true), "leave"},
		{"an upgrade that has stopped", has("w2", func(h *model.Host) { h.Components[model.Kubelet].Version = "v1.23.17" }), ""},
		{"a rotation", func(c *fakeCluster) { c.seen.Have.Generations[model.KubernetesCA] = 1 }, "leave"},
		{"a roll that has stopped", rolls(false), "apply rotate drill leave"},
		{"an apply that has stopped at a loss", reports(inspect.Facts{Marker: "t", HasBaseline: true}), "roll drill"},
		{"a failed --check", reports(inspect.Facts{Marker: "t", CheckPending: true}), "roll drill"},
		{"a roll's script", rolls(true), "apply rotate drill leave"},
	} {
		c := newFakeCluster(t)
		tc.fault(c)
		c.record.Remaining = []model.HostID{"cp1", "w1"}

		var refusedBy []string
		for _, purpose := range []apply.Purpose{apply.Applying, apply.Rotating, apply.Rolling, apply.Drilling, apply.Leaving, apply.Resetting,
			apply.Recovering, apply.Restoring} {
			p := plan.Plan{Have: c.seen.Have}
			c.schedule(&p, c.seen.Goal.Want)
			c.AcceptOutage = purpose == apply.Recovering || purpose == apply.Restoring
			if c.Review(t.Context(), purpose, c.seen, p).Refusal() != nil {
				refusedBy = append(refusedBy, string(purpose))
			}
		}
		if got := strings.Join(refusedBy, " "); got != tc.refusedBy {
			t.Errorf("%s: refused by %q, want %q", tc.name, got, tc.refusedBy)
		}
	}
}

func TestResetOfASinglePointOfFailure(t *testing.T) {
	c := newFakeCluster(t)
	c.seen.Have.Fixed = []model.FixedClient{{Name: "clients of the endpoint", Hosts: steptest.Hosts("cp1")}}
	for hosts, want := range map[string]string{"w1 w2": "<nil>", "cp2": "<nil>", "cp2 cp3": "no quorum", "cp1": "clients of the endpoint"} {
		testenv.Contains(t, fmt.Sprint(c.ReviewReset(t.Context(), c.seen, steptest.Hosts(hosts).List()).Refusal()), want)
	}
}

func TestRollAfterAnApplyThatHasStopped(t *testing.T) {
	c := newFakeCluster(t)
	c.seen.Facts["w2"] = inspect.Facts{Marker: "t", HasBaseline: true}
	testenv.Check(t, c.refusal(t, "w2"))
	testenv.Contains(t, fmt.Sprint(c.refusal(t, "w1")), "w2", "--accept-loss earlier-change")

	c.AcceptLoss = []string{"earlier-change"}
	testenv.Check(t, c.refusal(t, "w1"))
}

func TestStepsBesideARollThatHasStopped(t *testing.T) {
	for name, tc := range map[string]struct {
		id      model.HostID
		does    plan.Disturbance
		refused bool
	}{
		"a restart elsewhere":            {id: "w1"},
		"a drain of the same node":       {id: "w2", does: plan.Disturbance{Drains: true}},
		"a drain of a node that is down": {id: "cp3", does: plan.Disturbance{Drains: true}},
		"a drain of another node":        {id: "w1", does: plan.Disturbance{Drains: true}, refused: true},
		"a fault on another node":        {id: "w1", does: plan.Disturbance{FailsNode: true}, refused: true},
		"a restart of all pods":          {id: "w2", does: plan.Disturbance{RestartsPods: true}, refused: true},
	} {
		c := newFakeCluster(t)
		c.AcceptOutage = true
		c.seen.API.Nodes["cp3"] = kubeapi.NodeStatus{}
		c.seen.Facts["cp1"] = inspect.Facts{Marker: "t", Roll: `{"serial": 1, "remaining": ["w2"], "current": {"w2": {}}}`}

		if err := c.refusalOfStep(t, tc.id, tc.does); (err != nil) != tc.refused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestRestartOfPodsThatWouldNotBeReplaced(t *testing.T) {
	c := newFakeCluster(t)
	restart := plan.Disturbance{RestartsPods: true}
	testenv.Check(t, c.refusalOfStep(t, "cp1", restart))

	c.deniesPods = true
	testenv.Contains(t, fmt.Sprint(c.refusalOfStep(t, "cp1", restart)), "shop/cart would not be replaced", "--accept-outage")
}

func TestStepsThatAlsoRestartTheKubelet(t *testing.T) {
	renewal := func(restarted model.Component) func(*model.Host) {
		return func(h *model.Host) {
			h.Certs = model.Invalid("due")
			h.RenewalRestarts[restarted] = true
		}
	}
	demotion := func(route model.RouteKind) func(*model.Host) {
		return func(h *model.Host) {
			h.BecomesWorker = true
			h.Via = model.Is(model.Route{Kind: route})
		}
	}

	for name, tc := range map[string]struct {
		edit    func(*model.Host)
		refused bool
	}{
		"a renewal for the kubelet":           {edit: renewal(model.Kubelet), refused: true},
		"a renewal for the scheduler":         {edit: renewal(model.Scheduler)},
		"a demotion that moves the kubelet":   {edit: demotion(model.OwnServer), refused: true},
		"a demotion that leaves it as it was": {edit: demotion(model.SharedBalancer)},
	} {
		c := newFakeCluster(t)
		c.AcceptOutage = true
		c.sections = []string{"checkpoints", "/cpu_manager_state"}
		c.seen.Have.Edit("cp2", tc.edit)

		have := c.seen.Have
		want := steptest.WantBy(steptest.KubeadmOutside, "cp1 cp2 cp3", "w1 w2")
		step := append(certs.Rule(have.At("cp2"), precond.HostOf(want, "cp2"), have), nodes.LeaveRule(have, want)...)[0]

		if !plan.Disrupts(step, have) {
			t.Errorf("%s: nothing is compared afterwards", name)
		}
		if err := c.Review(t.Context(), apply.Applying, c.seen, plan.AtOnce(have, step)).Refusal(); (err != nil) != tc.refused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func (c *fakeCluster) refusalOfStep(t *testing.T, id model.HostID, does plan.Disturbance) error {
	step := c.turn(id)
	step.disturbs = does
	return c.Review(t.Context(), apply.Rotating, c.seen, plan.AtOnce(c.seen.Have, step)).Refusal()
}
