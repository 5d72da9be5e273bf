package roll

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestSchedule(t *testing.T) {
	for _, c := range []struct {
		name, cps     string
		down, current model.HostID
		pause         bool
		only, want    string
	}{
		{name: "leader last", cps: "a b c", want: "b exposed, c exposed, a exposed, x y safe, z safe"},
		{name: "one control plane node", cps: "a", want: "a outage, x y safe, z safe"},
		{name: "a pause", cps: "a", only: "x y z", pause: true, want: "x safe, y z safe"},
		{name: "another member is down", cps: "a b c", only: "b", down: "c", want: "b outage, blocked"},
		{name: "resumed during a reboot", cps: "a b c", only: "a b c", down: "c", current: "c", want: "c exposed, b exposed, a exposed"},
	} {
		have, want := steptest.Made(c.cps, "x y z"), steptest.Want(c.cps, "x y z")
		have.Leader, want.Batch = "a", 5
		r := &Roll{seen: &observe.Observation{}}
		r.record.Remaining, r.Gate.PauseAfterFirst = steptest.Hosts(cmp.Or(c.only, c.cps+" x y z")).List(), c.pause
		if c.down != "" {
			have.Put(c.down, model.Host{Roles: have.Hosts[c.down].Roles})
		}
		if c.current != "" {
			r.record.Current = map[model.HostID]observe.BeforeRoll{c.current: {}}
		}
		p := plan.Plan{Have: have}
		r.schedule(&p, want)
		got := lists.Map(p.Stages, func(st plan.Stage) string { return plan.Hosts(hostsOf(st)) + " " + st.Risk.String() })
		if len(p.Blocked) > 0 {
			got = append(got, "blocked")
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestOnlyTheSameRollResumes(t *testing.T) {
	hosts := []spec.Host{{Name: "a"}, {Name: "b"}, {Name: "gone"}}
	last := testenv.Must(Operation{Script: "x"}.recordFor(observe.Roll{}, hosts))
	last.ID, last.Remaining, last.Current = "old", last.Remaining[1:], map[model.HostID]observe.BeforeRoll{"gone": {}}
	for _, o := range []Operation{{Script: "x"}, {Script: "y", Retry: true}} {
		if got, err := o.recordFor(last, hosts[:2]); err != nil || got.ID != "old" || plan.Hosts(got.Remaining) != "b" || len(got.Current) > 0 {
			t.Errorf("%q: got %+v, %v, want the old roll with only b", o.Script, got, err)
		}
	}
	for i, o := range []Operation{{Script: "y"}, {Script: "x", Args: []string{""}}, {Script: "x", Names: []string{"b"}, Retry: true}} {
		if _, err := o.recordFor(last, hosts); !errors.Is(err, apply.ErrRefused) {
			t.Errorf("case %d: got %v, want a refusal", i, err)
		}
	}
}

func TestReadyIsNotEnough(t *testing.T) {
	ob := &observe.Observation{Have: steptest.Made("a b c", "")}
	ob.API.Nodes = map[model.HostID]kubeapi.NodeStatus{"a": {BootID: "1"}}
	before := observe.BeforeRoll{Working: working(ob.Have.Hosts["a"])}
	testenv.Check(t, serves(ob, "a", before, "1"))
	testenv.Contains(t, fmt.Sprint(serves(ob, "a", before, "2")), "has not reported")
	ob.Facts = map[model.HostID]inspect.Facts{"b": {Balancer: inspect.Balancer{Out: []string{"a"}}}}
	testenv.Contains(t, fmt.Sprint(serves(ob, "a", before, "1")), "out of rotation")
	ob.Have.Edit("a", func(h *model.Host) { h.Etcd.Healthy = model.Is(false) })
	testenv.Contains(t, fmt.Sprint(serves(ob, "a", before, "1")), "a healthy etcd member")
}

func TestNodeInProgressCanTakePodsLater(t *testing.T) {
	r := &Roll{seen: &observe.Observation{}}
	r.seen.API.Nodes = map[model.HostID]kubeapi.NodeStatus{"x": {Cordoned: true}, "y": {Cordoned: true}}
	r.record.Current = map[model.HostID]observe.BeforeRoll{"x": {}, "y": {Cordoned: true}}
	if got := r.uncordoned().API.Nodes; got["x"].Cordoned || !got["y"].Cordoned || !r.seen.API.Nodes["x"].Cordoned {
		t.Errorf("got %+v, want a copy in which only y is cordoned", got)
	}
}

func TestWorkerThatFailsLaterStopsTheRoll(t *testing.T) {
	planned, now := steptest.Made("a", "x y"), steptest.Made("a", "x y")
	now.Edit("x", func(h *model.Host) { h.Node.Ready = model.Is(false) })
	testenv.Contains(t, fmt.Sprint(lostWorker(planned, now)), "x is no longer Ready")
	testenv.Check(t, lostWorker(now, now))
}

func TestNewRollTakesOnlyHostsThatHaveJoined(t *testing.T) {
	for i, c := range []struct {
		id   model.HostID
		edit func(*model.Host)
		want string
	}{
		{"a", func(h *model.Host) { h.Etcd.Member = model.Is(model.NoMember) }, "a has not joined"},
		{"x", func(h *model.Host) { h.Node.Registered = model.Is(false) }, "x has not joined"},
		{"y", func(h *model.Host) { h.Node.Registered = model.Is(false) }, "<nil>"},
	} {
		have := steptest.Made("a", "x y")
		have.Edit(c.id, c.edit)
		if err := allJoined(have, []model.HostID{"a", "x"}); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("case %d: got %v, want %s", i, err, c.want)
		}
	}
}
