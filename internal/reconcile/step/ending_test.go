package step_test

import (
	"encoding/json"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

var cilium = model.FixedClient{Name: "DaemonSet kube-system/cilium", Server: "192.0.2.11:6443", Hosts: steptest.Hosts("cp1"),
	Blocks: true, Fix: "edit it"}

func planWith(from, to string, fixed ...model.FixedClient) plan.Plan {
	want := steptest.Want(to, "w1")
	have := steptest.Fresh(want, steptest.Made(from, "w1"))
	have.Fixed = fixed
	return plan.Make(have, want, step.Rules())
}

// withDNSOn returns the plan that replaces cp3 in a cluster whose DNS pods run on the given nodes.
func withDNSOn(nodes ...model.HostID) plan.Plan {
	want := steptest.Want("cp1 cp2 cp4", "w1")
	have := steptest.Fresh(want, steptest.Made("cp1 cp2 cp3", "w1"))
	have.DNSNodes = model.SetOf(nodes...)
	return plan.Make(have, want, step.Rules())
}

// replacingDead returns the plan that replaces cp1, which is down and whose address a workload uses.
func replacingDead() plan.Plan {
	want := steptest.Want("cp2 cp3 cp4", "w1")
	have := steptest.Observed(steptest.Fresh(want, steptest.Made("cp1 cp2 cp3", "w1")), "cp1")
	have.Fixed = []model.FixedClient{cilium}
	return plan.Make(have, want, step.Rules())
}

// onOneEtcd returns the plan that adds cp2 and cp3 to a cluster whose etcd stays only on cp1.
func onOneEtcd(origin model.Origin) plan.Plan {
	p := planWith("cp1", "cp1 cp2 cp3")
	end := &p.Stages[len(p.Stages)-1].After
	p.Want.Origins[model.Etcd] = origin
	for _, id := range []model.HostID{"cp2", "cp3"} {
		p.Want.Edit(id, func(h *model.Host) { h.Roles = model.ControlPlane })
		end.Edit(id, func(h *model.Host) {
			h.Roles, h.Etcd = model.ControlPlane, model.EtcdState{Member: model.Is(model.NoMember)}
		})
	}
	return p
}

func TestEnding(t *testing.T) {
	const three, tolerates = "cp1 cp2 cp3", "tolerates the loss of any one host"
	endpoint := model.FixedClient{Name: "clients of the endpoint 192.0.2.11:6443", Server: "192.0.2.11:6443", Hosts: cilium.Hosts}
	dropped := cilium
	dropped.Hosts, dropped.Dropped = model.HostSet{}, true
	for name, c := range map[string]struct {
		plan plan.Plan
		has  []string
		not  string
	}{
		"three":   {planWith("cp1", three), []string{tolerates}, "warning"},
		"two":     {planWith("cp1", "cp1 cp2"), []string{"losing cp1 or cp2 leaves etcd without quorum", "needs both of its 2"}, tolerates},
		"four":    {planWith(three, three+" cp4"), []string{tolerates, "warning: adding cp4 gains no fault tolerance"}, "losing w1"},
		"replace": {planWith("cp1 cp2", "cp1 cp3"), []string{"losing cp1 or cp3 leaves"}, "warning"},
		"unmanaged etcd": {onOneEtcd(model.Elsewhere), []string{"losing cp1 leaves etcd without quorum",
			"adding cp2, cp3 does not make the cluster fault tolerant: all API servers use a single etcd member, on cp1", "adopt again",
			"only if you first remove the cause"}, tolerates},
		"DNS on one node":  {withDNSOn("cp1"), []string{"cluster DNS currently has ready pods only on cp1"}, "Blocked"},
		"DNS on two nodes": {withDNSOn("cp1", "w1"), []string{tolerates}, "cluster DNS"},
		"DNS node leaves":  {withDNSOn("cp3"), []string{tolerates}, "cluster DNS"},
		"etcd unit":        {onOneEtcd(model.FoundUnits), []string{"Give three hosts the role etcd"}, tolerates},
		"endpoint":         {planWith("cp1", three, endpoint), []string{"the endpoint 192.0.2.11:6443 is the address of cp1"}, tolerates},
		"workload": {planWith("cp1", three, cilium), []string{"losing cp1 cuts off DaemonSet kube-system/cilium", "the address of cp1; edit it"},
			tolerates},
		"workload's node leaves": {planWith(three, "cp2 cp3 cp4", cilium), []string{"Blocked", "address of cp1; first edit it"}, "Afterwards"},
		"its node is dead":       {replacingDead(), []string{"cilium: no API server on cp1 is known to work"}, "Blocked"},
		"another node leaves":    {planWith(three, "cp1 cp2 cp4", cilium), []string{"losing cp1 cuts off DaemonSet"}, "Blocked"},
		"its endpoint goes":      {planWith(three, three, dropped), []string{"Blocked", "remove the endpoint 192.0.2.11:6443"}, "Afterwards"},
	} {
		text := c.plan.Text()
		for _, want := range c.has {
			if !strings.Contains(text, want) || strings.Contains(text, c.not) {
				t.Errorf("%s: want %q and no %q in:\n%s", name, want, c.not, text[max(0, len(text)-900):])
			}
		}
	}
	text, err := json.Marshal(planWith("cp1", three, cilium))
	const want = `"afterwards":{"serving":true,"singlePointsOfFailure":[{"host":"cp1","cause":"fixed-address","cutOff":["DaemonSet`
	if err != nil || !strings.Contains(string(text), want) {
		t.Errorf("%v: %s", err, text)
	}
}

// Each client has the addresses of cp1, cp2 and cp3, which are replaced in turn.
func TestLastHostsOfFixedClientsStay(t *testing.T) {
	const first, second, third, last = "cp1 cp2 cp3", "cp2 cp3 cp4", "cp3 cp4 cp5", "cp4 cp5 cp6"
	const tolerates, cutOff, blocked = "tolerates the loss of any one host", "cuts off the client", "; first edit it"
	for need, want := range map[model.FixedNeed][3]string{
		model.AnyAPIServer:  {tolerates, "losing cp3 " + cutOff, blocked},
		model.AnyEtcdMember: {tolerates, "losing cp3 " + cutOff, blocked},
		model.AnyNode:       {tolerates, "losing cp3 " + cutOff, blocked},
		model.MostHosts:     {"losing cp2 or cp3 " + cutOff, blocked, "is not known to work"},
	} {
		client := model.FixedClient{Name: "the client", Hosts: steptest.Hosts(first), Needs: need, Blocks: true, Fix: "edit it"}
		for i, change := range [][2]string{{first, second}, {second, third}, {third, last}} {
			if text := planWith(change[0], change[1], client).Text(); !strings.Contains(text, want[i]) {
				t.Errorf("need %d, %v: no %q in:\n%s", need, change, want[i], text[max(0, len(text)-600):])
			}
		}
	}
}
