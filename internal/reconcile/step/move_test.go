package step_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/lists"
)

// moveCase is a cluster in which the hosts in moved have new addresses.
type moveCase struct {
	name, cps, moved string
	layout           func(have, want *model.Cluster) // adapts the states to an adopted cluster's
	ways             steptest.Routing
	risk             plan.Risk
	both             bool // they still have their previous addresses
	adopted          bool
	swapped          string // each of these has the previous address of the next, and the last has that of the first
}

var moveCases = []moveCase{
	{name: "worker", cps: "cp1", moved: "w1", ways: steptest.Builtin},
	{name: "only", cps: "cp1", moved: "cp1", ways: steptest.Builtin, risk: plan.Outage},
	{name: "one", cps: "cp1 cp2 cp3", moved: "cp2", ways: steptest.Builtin},
	{name: "two", cps: "cp1 cp2 cp3", moved: "cp2 cp3", ways: steptest.Builtin},
	{name: "all", cps: "cp1 cp2 cp3", moved: "cp1 cp2 cp3 w1", ways: steptest.Virtual},
	{name: "all-nginx", cps: "cp1 cp2 cp3", moved: "cp1 cp2 cp3 w1"},
	{name: "swap", cps: "cp1 cp2 cp3", moved: "cp2 cp3", swapped: "cp2 cp3", ways: steptest.Builtin},
	{name: "swap-of-3", cps: "cp1 cp2 cp3", moved: "cp1 cp2 cp3", swapped: "cp1 cp2 cp3", ways: steptest.Builtin},
	{name: "kubeadm-swap", cps: "cp1 cp2 cp3", moved: "cp2 cp3", swapped: "cp2 cp3", ways: steptest.KubeadmBuiltin},
	{name: "in-turn", cps: "cp1 cp2 cp3", moved: "cp1 cp2 cp3 w1", ways: steptest.Builtin, both: true, risk: plan.Exposed},
	{name: "in-turn-nginx", cps: "cp1 cp2 cp3", moved: "cp1 cp2 cp3 w1", both: true, risk: plan.Exposed},
	{name: "in-turn-of-2", cps: "cp1 cp2", moved: "cp1 cp2", ways: steptest.Builtin, both: true, risk: plan.Outage},
	{name: "kubeadm-one", cps: "cp1 cp2 cp3", moved: "cp2", ways: steptest.KubeadmBuiltin},
	{name: "kubeadm-all", cps: "cp1 cp2 cp3", moved: "cp1 cp2 cp3 w1", ways: steptest.KubeadmBuiltin},
	{name: "kubeadm-in-turn", cps: "cp1 cp2 cp3", moved: "cp1 cp2 cp3 w1", ways: steptest.KubeadmBuiltin, both: true, risk: plan.Exposed},
	{name: "kubeadm-only", cps: "cp1", moved: "cp1 w1", ways: steptest.KubeadmFixed, risk: plan.Outage},
	{name: "adopted-only", cps: "cp1", moved: "cp1 w1", ways: steptest.KubeadmFixed, adopted: true, risk: plan.Outage},
	{name: "adopted-all", cps: "cp1 cp2 cp3", moved: "cp1 cp2 cp3 w1", ways: steptest.KubeadmOutside, adopted: true},
}

// states returns the true state once the addresses have changed, and the goal.
func (m moveCase) states() (have, want model.Cluster) {
	want = steptest.WantBy(m.ways, m.cps, "w1")
	if have = start(m.ways, m.cps, "w1", want); m.adopted {
		have, want = steptest.Adopted(have, want)
	}
	have.Addons["cluster"] = model.Valid("previous addresses")
	moved := steptest.Hosts(m.moved)
	outdate := func(h *model.Host, set ...model.Component) {
		for _, v := range set {
			if u := &h.Components[v]; u.Disk.Not("") && !m.adopted {
				u.Disk, u.Running = model.Is("previous"), model.Is("previous")
			}
		}
	}
	for i, id := range want.IDs() {
		address, previous := fmt.Sprint("192.0.2.", i+1), fmt.Sprint("198.51.100.", i+1)
		if ring := steptest.Hosts(m.swapped).List(); slices.Contains(ring, id) {
			previous = fmt.Sprint("192.0.2.", slices.Index(want.IDs(), ring[(slices.Index(ring, id)+1)%len(ring)])+1)
		}
		want.Edit(id, func(h *model.Host) {
			h.Address, h.InterimCerts = address, moved.Has(id) && h.Roles.Has(model.EtcdHost) && !m.both && !m.adopted
		})
		have.Edit(id, func(h *model.Host) {
			h.Address = address
			if outdate(h, model.PodNetwork); moved.Any(want.Critical()) {
				outdate(h, model.Balancer, model.Nginx)
			}
			if !moved.Has(id) {
				return
			}
			outdate(h, model.Etcd, model.APIServer, model.Kubelet)
			h.Certs = model.Invalid(h.Certs.Or(model.Installed{}).Digest)
			h.Move = model.Move{From: model.SetOf(previous), Gone: !m.both, OldPeerURL: h.Etcd.Data.Is(true)}
			if m.both && !h.EtcdBackends.Is(model.HostSet{}) {
				h.Move.Followers.Balancers = steptest.Hosts(m.cps)
			}
			if !m.both && len(want.Critical()) > 1 { // a single member stays healthy on loopback
				h.Etcd.Healthy, h.Ready = model.Is(false), model.Is(false)
			}
		})
	}
	if m.layout != nil {
		m.layout(&have, &want)
	}
	return have, want
}

// TestMoves interrupts each move at every point, with and without a host that is down.
func TestMoves(t *testing.T) {
	for _, m := range slices.Concat(moveCases, adoptedMoves) {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			have, want := m.states()
			p := plan.Make(observed(have), want, step.Rules())
			if len(p.Blocked)+len(p.Deferred) > 0 || p.Risk() != m.risk || !satisfied(p.Last(), want) {
				t.Fatalf("missing at the end: %s\n%s", missing(p.Last(), want), p.Text())
			}
			golden(t, "address-"+m.name, p.Text())
			all, before := worlds{want, m.risk, once[view, outcome]{}, once[view, error]{}, once[uint64, bool]{}}, p.Have
			for i, st := range p.Stages {
				for k, truth := range halves(before, want, st) {
					if err := membersKept(plan.Make(observed(truth), want, step.Rules())); err != nil {
						t.Fatalf("stage %d, half %d: %v", i+1, k, err)
					}
					for _, dead := range []model.HostID{"", want.IDs()[(i+k)%len(want.Hosts)]} {
						if all.allowed = m.risk; dead != "" && m.both {
							all.allowed = plan.Outage // it takes one to stop a second member
						}
						if err := all.goOn(truth, dead); err != nil {
							t.Fatalf("stage %d, half %d, dead %q: %v", i+1, k, dead, err)
						}
					}
				}
				before = st.After
			}
		})
	}
}

// membersKept checks that a plan removes no member, and starts none that could not reach its peers. The model alone would let any member
// become healthy.
func membersKept(p plan.Plan) error {
	before := p.Have
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			a := s.About()
			if slices.Contains([]string{"remove-member", "set-aside", "clean"}, a.Kind) {
				return fmt.Errorf("%s:\n%s", a.Key(), p.Text())
			}
			h := before.Hosts[a.Host]
			for _, id := range before.Critical() {
				peer := before.Hosts[id]
				if a.Kind == "begin-move" && !h.Move.Gone && h.Roles.Has(model.EtcdHost) && before.Quorum("") &&
					peer.Components[model.Balancer].Running.Is(model.Older) {
					return fmt.Errorf("%s stops while the load balancer on %s lacks another member:\n%s", a.Host, id, p.Text())
				}
				lost := id != a.Host && peer.Move.OldPeerURL && !strings.Contains(h.Redirect.Rules.String(), "="+peer.Address)
				if a.Kind == "run-etcd" && lost && !before.Quorum("") && !slices.ContainsFunc(before.Critical(), func(id model.HostID) bool {
					return before.Hosts[id].Etcd.Healthy.Is(true)
				}) {
					return fmt.Errorf("%s cannot reach %s:\n%s", a.Host, id, p.Text())
				}
			}
		}
		before = st.After
	}
	return nil
}

// The first update of a swap makes the redirect wrong for new connections, so both members must be connected by then.
func TestSwapWaitsForBothMembers(t *testing.T) {
	have, want := moveCase{cps: "cp1 cp2 cp3", moved: "cp2 cp3", swapped: "cp2 cp3", ways: steptest.Builtin}.states()
	p := plan.Make(observed(have), want, step.Rules())
	i := slices.IndexFunc(p.Stages, func(st plan.Stage) bool { return st.After.Quorum("") })
	late := p.Stages[i].After.Clone()
	late.Edit("cp3", func(h *model.Host) { h.Components[model.Etcd].Running, h.Etcd.Healthy = model.Is(""), model.Is(false) })
	next, _ := plan.Next(late, want, step.Rules(), nil)
	keys := lists.Map(next.Steps, func(s plan.Step) string { return s.About().Key() })
	if !slices.Contains(keys, "run-etcd@cp3") || strings.Contains(fmt.Sprint(keys), "update-peer") {
		t.Error(keys)
	}
}

// A host's pod network is never in two steps at once, and kube-proxy, which may exit during a move, needs no step of its own.
func TestMoveNeedsNoUnplannedSteps(t *testing.T) {
	have, want := moveCase{cps: "cp1", moved: "w1", ways: steptest.Builtin}.states()
	have.Edit("w1", func(h *model.Host) {
		h.Move.Begun, h.Components[model.KubeProxy].Running, h.Components[model.Balancer].Running = true, model.Is(""), model.Is("previous")
	})
	p := plan.Make(have, want, step.Rules())
	if strings.Contains(p.Text(), "start kube") && strings.Contains(p.Text(), "(not running") || !satisfied(p.Last(), want) {
		t.Error(p.Text())
	}
	routes, _ := lists.Find(p.Stages[0].Steps, func(s plan.Step) bool { return s.About().Key() == "run-pod-network@w1" })
	have.Edit("w1", func(h *model.Host) { h.Certs = want.Hosts["w1"].Certs })
	next, _ := plan.Next(have, want, step.Rules(), []plan.Step{routes})
	if i := slices.IndexFunc(next.Steps, func(s plan.Step) bool { return s.About().Key() == "run-quorate-lb@w1" }); i < 0 ||
		next.Steps[i].About().Title != "reload quorate-lb" {
		t.Errorf("%+v", lists.Map(next.Steps, plan.Step.About))
	}
}

// As in the plan, a control plane node stops only once the other hosts have reloaded their services.
func TestMoveInTurnWaitsForReloads(t *testing.T) {
	have, want := moveCase{cps: "cp1 cp2 cp3", moved: "cp1 cp2 cp3 w1", ways: steptest.KubeadmBuiltin, both: true}.states()
	first := plan.Make(have, want, step.Rules()).Stages
	next, _ := plan.Next(first[0].After, want, step.Rules(), first[1].Steps)
	if len(next.Steps) > 0 {
		t.Errorf("%+v", lists.Map(next.Steps, plan.Step.About))
	}
}

func TestMoveOfALearner(t *testing.T) {
	have, want := moveCase{cps: "cp1 cp2 cp3", moved: "cp3", ways: steptest.Builtin}.states()
	have.Edit("cp3", func(h *model.Host) { h.Etcd.Member = model.Is(model.Learner) })
	p := plan.Make(observed(have), want, step.Rules())
	if text := p.Text(); strings.Contains(text, "update its peer URL") || !satisfied(p.Last(), want) {
		t.Error(text)
	}
}

func TestMoveWithAnUpgradeIsBlocked(t *testing.T) {
	have, want := moveCase{cps: "cp1 cp2 cp3", moved: "cp3", ways: steptest.Builtin}.states()
	upgrades(&have, want, "v1.35.2", "v1.36.3")
	if p := plan.Make(observed(have), want, step.Rules()); len(p.Blocked) == 0 || !strings.Contains(p.Text(), "cannot change together") {
		t.Error(p.Text())
	}
}
