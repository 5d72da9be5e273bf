package step_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// A comeback is a recovery or a restore onto cp1.
type comeback struct {
	name, cps string
	dead      []model.HostID
	own       bool // from the data of cp1's member rather than a snapshot
	pods      bool // etcd and the API server are static pods
	risk      plan.Risk
	adopted   bool // an adopted kubeadm cluster, with an external load balancer
}

var comebacks = []comeback{
	{"recover", "cp1 cp2 cp3", []model.HostID{"cp2", "cp3"}, true, false, plan.Exposed, false},
	{"recover-of-5", "cp1 cp2 cp3 cp4 cp5", []model.HostID{"cp3", "cp4", "cp5"}, true, false, plan.Exposed, false},
	{"recover-snapshot", "cp1 cp2 cp3", []model.HostID{"cp2", "cp3"}, false, false, plan.Exposed, false},
	{"restore", "cp1 cp2 cp3", nil, false, false, plan.Outage, false},
	{"restore-of-1", "cp1", nil, false, false, plan.Outage, false},
	{"restore-one-dead", "cp1 cp2 cp3", []model.HostID{"cp3"}, false, false, plan.Outage, false},
	{"recover-pods", "cp1 cp2 cp3", []model.HostID{"cp2", "cp3"}, true, true, plan.Exposed, false},
	{"recover-adopted", "cp1 cp2 cp3", []model.HostID{"cp2", "cp3"}, true, false, plan.Exposed, true},
	{"restore-adopted-of-1", "cp1", nil, false, false, plan.Outage, true},
}

// begin returns the true state, and the goal with and without the recovery.
func (b comeback) begin() (truth, want, file model.Cluster) {
	ways := steptest.Local
	if b.adopted {
		ways = steptest.KubeadmOutside
	}
	if file = steptest.WantBy(ways, b.cps, "w1"); b.pods {
		file = steptest.Pods(file)
	}
	if truth = start(ways, b.cps, "w1", file); b.pods {
		truth = steptest.Pods(truth)
	}
	if b.adopted {
		truth, file = steptest.Adopted(truth, file)
	}
	want = file.Clone()
	var others []model.HostID
	for _, id := range want.Critical() {
		if id != "cp1" {
			others = append(others, id)
		}
	}
	want.Survivor = "cp1"
	want.Recovery = model.Recovery{ID: "new", Own: b.own, Supersedes: model.SetOf("old"), Others: model.SetOf(others...)}
	return truth, want, file
}

// looked returns the observed state, completed for any recovery in want.
func looked(truth, want model.Cluster, dead ...model.HostID) model.Cluster {
	c := observed(truth, dead...)
	goal.Recovering(&c, want)
	return c
}

func TestGoldenRecoveries(t *testing.T) {
	for _, b := range comebacks {
		t.Run(b.name, func(t *testing.T) {
			truth, want, _ := b.begin()
			p := plan.Make(looked(truth, want, b.dead...), want, step.Rules())
			if len(p.Blocked) > 0 || p.Risk() > b.risk {
				t.Errorf("risk %v, blocked %v", p.Risk(), p.Blocked)
			}
			if last := p.Last(); len(p.Deferred) == 0 && !satisfied(last, want) {
				t.Errorf("at the end there lacks: %s", missing(last, want))
			}
			var dead []string
			for _, id := range b.dead {
				dead = append(dead, string(id))
			}
			golden(t, b.name, fmt.Sprintf("# made %s|w1; dead %s; onto cp1, own data %t\n", b.cps, strings.Join(dead, " "), b.own)+p.Text())
		})
	}
}

// TestRecoveryCutShort interrupts each recovery at every point, both without a host failure and with one (of every host, with the tag
// long). The same command resumes, and reaches the same state once all hosts are back. So does apply, with either cluster's data before
// the swap and the new one's after it. There is no unapproved outage, and data is replaced only on the host that has recorded the
// recovery.
func TestRecoveryCutShort(t *testing.T) {
	for _, b := range comebacks {
		if b.name == "recover-of-5" {
			continue // the same kinds of plan, with many more states
		}
		t.Run(b.name, func(t *testing.T) {
			t.Parallel()
			sampled := testenv.Sample(t, 6)
			truth, want, file := b.begin()
			p := plan.Make(looked(truth, want, b.dead...), want, step.Rules())
			for i, st := range p.Stages {
				for k, half := range cuts(truth, st) {
					if on, ok := rebooted(half, file); ok {
						if err := (cut{truth: on, want: want, file: file, dead: b.dead, allowed: b.risk}).goOn(); err != nil {
							t.Fatalf("stage %d, half %d, then all were rebooted: %v", i+1, k, err)
						}
					}
					r := cut{truth: half, want: want, file: file, dead: b.dead, allowed: b.risk}
					if err := r.goOn(); err != nil {
						t.Fatalf("stage %d, half %d: %v", i+1, k, err)
					}
					for n, more := range half.IDs() {
						if !sampled(i + k + n) {
							continue
						}
						if err := r.sane(plan.Make(looked(half, want, append([]model.HostID{more}, b.dead...)...), want, step.Rules())); err != nil {
							t.Fatalf("stage %d, half %d, dead %q too: the same command: %v", i+1, k, more, err)
						}
					}
				}
				before := truth
				truth = truth.Clone()
				for _, s := range st.Steps {
					s.Effect(&truth)
				}
				truth = steptest.AtSwap(before, truth)
			}
		})
	}
}

// cuts returns the states in which a stage can be interrupted.
func cuts(before model.Cluster, st plan.Stage) []model.Cluster {
	out := []model.Cluster{before}
	for n := range st.Steps {
		for _, half := range []bool{true, false} {
			for _, rest := range []bool{true, false} { // the others are done, or not started
				c := before.Clone()
				for i, s := range st.Steps {
					switch {
					case i == n && half:
						s.Interim(&c)
					case i == n || rest:
						s.Effect(&c)
					}
				}
				out = append(out, steptest.AtSwap(before, c))
			}
		}
	}
	return out
}

// rebooted returns the state after all hosts lost power once the data was in place: everything installed runs again, with the old data on
// all hosts but cp1.
func rebooted(c, file model.Cluster) (model.Cluster, bool) {
	c = c.Clone()
	for _, id := range c.IDs() {
		c.Edit(id, func(h *model.Host) {
			for v := range h.Components {
				if u := &h.Components[v]; u.Disk.Not("") {
					u.Running = file.Hosts[id].Components[v].Running
				}
			}
			h.EtcdVia = file.Hosts[id].EtcdVia
			if id == "cp1" {
				h.Etcd.Healthy, h.Etcd.Member, h.Ready = model.Is(true), model.Is(model.Voter), model.Is(true)
			}
		})
	}
	return c, c.Hosts["cp1"].Etcd.Recovery.InPlace
}

// cut is an interrupted recovery.
type cut struct {
	truth, want, file model.Cluster
	dead              []model.HostID
	allowed           plan.Risk
}

func (r cut) goOn() error {
	// The same command resumes, while the same hosts are down.
	end, err := r.run(r.truth, r.want, r.dead...)
	if err != nil {
		return fmt.Errorf("the same command, later: %w", err)
	}
	if !end.Hosts["cp1"].Etcd.Recovery.InPlace || !end.Health().Etcd || !end.Health().API {
		return fmt.Errorf("it ends with etcd %t, API %t, its data %+v", end.Health().Etcd, end.Health().API, end.Hosts["cp1"].Etcd)
	}
	if len(r.dead) == 0 && !satisfied(end, r.want) {
		return fmt.Errorf("the same command: there lacks %s", missing(end, r.want))
	}
	// Or the operator runs apply instead, once all hosts are back. The swap cannot be rolled back once it has begun, so whatever is
	// serving again is stopped, as the plan says.
	if h := r.truth.Hosts["cp1"].Etcd.Recovery; h.IsBinding() && !h.InPlace {
		r.allowed = plan.Outage
	}
	if end, err = r.run(r.truth, r.file); err != nil {
		return fmt.Errorf("apply, once all are back: %w", err)
	}
	untouched := r.file.Origins.Adopted() && end.Hosts["cp1"].Marked.Is(false) // marker files come with the first change
	if !untouched && !satisfied(end, r.file) {
		return fmt.Errorf("apply, once all are back: there lacks %s", missing(end, r.file))
	}
	return nil
}

// run returns the state at the end of the plan for a true state.
func (r cut) run(truth, want model.Cluster, dead ...model.HostID) (model.Cluster, error) {
	have := looked(truth, want, dead...)
	p := plan.Make(have, want, step.Rules())
	if len(p.Blocked) > 0 || len(p.Deferred) > 0 && len(dead) == 0 {
		return have, fmt.Errorf("not all can be done:\n%s", p.Text())
	}
	return p.Last(), r.sane(p)
}

// sane checks the invariants of a plan.
func (r cut) sane(p plan.Plan) error {
	before := p.Have
	for _, st := range p.Stages {
		if st.Risk > r.allowed {
			return fmt.Errorf("risk %v, of %v that was agreed to:\n%s", st.Risk, r.allowed, p.Text())
		}
		for _, s := range st.Steps {
			a := s.About()
			h := before.Hosts[a.Host]
			switch a.Kind {
			case "swap-data":
				if h.Etcd.Recovery.Chosen.ID != "new" || a.Host != "cp1" {
					return fmt.Errorf("data is replaced on %s, which has not recorded it:\n%s", a.Host, p.Text())
				}
			case "set-aside":
				if !h.Etcd.Member.Is(model.NoMember) || !before.Quorum("") {
					return fmt.Errorf("data of a member is set aside on %s:\n%s", a.Host, p.Text())
				}
			case "remove-member":
				return fmt.Errorf("%s is removed:\n%s", a.Host, p.Text())
			}
			if err := honest(s, before); err != nil {
				return fmt.Errorf("%s: %w", a.Key(), err)
			}
		}
		before = st.After
	}
	return nil
}

// Only the record says which addresses in the restored ConfigMaps are outdated, so it stays until they are replaced.
func TestRecordOutlastsPreviousAddresses(t *testing.T) {
	truth, _, file := comebacks[len(comebacks)-1].begin()
	truth.Edit("cp1", func(h *model.Host) {
		h.Etcd.Recovery = model.RecoveryState{Chosen: model.Recovery{ID: "new", Moved: true}, InPlace: true}
	})
	truth.Published.ClusterInfo = model.Is("https://198.51.100.1:6443")
	p := plan.Make(looked(truth, file), file, step.Rules())
	stage := func(kind string) int {
		return slices.IndexFunc(p.Stages, func(st plan.Stage) bool {
			return slices.ContainsFunc(st.Steps, func(s plan.Step) bool { return s.About().Kind == kind })
		})
	}
	if edit := stage("addon-kubeadm"); edit < 0 || stage("drop-recovery") <= edit {
		t.Error(p.Text())
	}
}
