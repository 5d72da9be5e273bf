package collect

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/limits"
)

// observer returns an Observer of three hosts, where cp3 uses the given handler.
func observer(t *testing.T, cp3 hosttest.Handler) (o *Observer, last *hosttest.Fake) {
	t.Helper()
	c := observetest.Three(t)
	o = &Observer{File: c.File, Artifacts: c.Artifacts, Hosts: map[model.HostID]host.Host{}}
	for _, h := range c.File.Spec.Hosts {
		last = hosttest.New(h.Name)
		last.Handle(observetest.Answers(), "sh")
		o.Hosts[model.HostID(h.Name)] = last
	}
	last.Handle(cp3, "sh")
	return o, last
}

// An unreachable host is not waited for again, and rejoins when it responds.
func TestUnreachableHostIsRetried(t *testing.T) {
	var asked atomic.Int32
	back, block := make(chan struct{}), make(chan struct{})
	o, _ := observer(t, func(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
		if asked.Add(1) == 1 {
			return host.Result{}, fmt.Errorf("cp3: %w", host.ErrUnreachable)
		}
		close(block) // a second close would mean a second retry loop
		<-back
		return observetest.Answers()(ctx, c, in)
	})
	ob, err := o.Observe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if h := ob.Have.Hosts["cp3"]; h.Up() || h.Reached.Known() || !ob.Have.Hosts["cp1"].Up() {
		t.Fatalf("cp1 is %v, cp3 is %v", ob.Have.Hosts["cp1"].Reached, h.Reached)
	}
	<-block // the retry is in progress, and gets no response
	for range 2 {
		// If the host were waited for, the test would time out.
		if ob, err = o.Observe(t.Context()); err != nil || ob.Have.Hosts["cp3"].Reached.Known() || !ob.Have.Hosts["cp2"].Up() {
			t.Fatalf("%v: %v", err, ob.Have.Hosts["cp3"])
		}
	}
	close(back)
	for !ob.Have.Hosts["cp3"].Up() {
		if ob, err = o.Observe(t.Context(), "cp1"); err != nil {
			t.Fatal(err)
		}
	}
	if o.Reconnecting("cp3") {
		t.Error("it answers, and is still sought")
	}
}

// A host that a step could not reach counts as unreachable at once, until it responds.
func TestLost(t *testing.T) {
	ok := observetest.Answers("conflist", `{"plugins":[{"ipam":{"ranges":[[{"subnet":"10.244.7.0/24"}]]}}]}`)
	o, cp3 := observer(t, ok)
	ob, err := o.Observe(t.Context())
	if err != nil || !ob.Have.Hosts["cp3"].Up() {
		t.Fatalf("%v: %v", err, ob.Have.Hosts["cp3"].Reached)
	}
	hold := make(chan struct{})
	cp3.Handle(func(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
		<-hold
		return ok(ctx, c, in)
	}, "sh")
	o.Disconnected(t.Context(), "cp3", fmt.Errorf("cp3: %w", host.ErrUnreachable))
	if ob, err = o.Glance(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	if h := ob.Have.Hosts["cp3"]; h.Up() || h.Reached.Known() {
		t.Errorf("it is %v", h.Reached)
	}
	if got := ob.Goal.Hosts["cp3"].Node.PodCIDR; got != "10.244.7.0/24" {
		t.Errorf("its share of the pod network became %s", got)
	}
	close(hold)
	for !ob.Have.Hosts["cp3"].Up() {
		if ob, err = o.Observe(t.Context(), "cp1"); err != nil {
			t.Fatal(err)
		}
	}
}

// A host that rejects the login is not retried, because that could trigger a lockout.
func TestRefusalIsNotSought(t *testing.T) {
	o, _ := observer(t, func(context.Context, host.Cmd, []byte) (host.Result, error) {
		return host.Result{}, fmt.Errorf("cp3: refused user root")
	})
	if _, err := o.Observe(t.Context()); err != nil {
		t.Fatal(err)
	}
	if o.Reconnecting("cp3") {
		t.Error("it is sought")
	}
}

// An unresponsive host delays one partial observation, but not the next.
func TestHurry(t *testing.T) {
	end := make(chan struct{})
	defer close(end)
	o, _ := observer(t, func(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
		<-end
		return observetest.Answers()(ctx, c, in)
	})
	probeGoal, err := goal.Build(o.File, o.Artifacts, nil)
	if err != nil {
		t.Fatal(err)
	}
	o.probe(t.Context(), probeGoal, []model.HostID{"cp3"}, waiting{all: time.Millisecond})
	// If the host were waited for, the test would time out.
	o.probe(t.Context(), probeGoal, []model.HostID{"cp1", "cp3"}, waiting{all: time.Hour})
	ob, err := o.Glance(t.Context(), true)
	if err != nil || !ob.Overdue("cp3") || ob.Overdue("cp1") || !ob.Have.Hosts["cp1"].Up() {
		t.Errorf("%v: cp3 is silent, and cp1 is not", err)
	}
}

// A deliberately slow worker does not delay the control plane, and a host that was ever an etcd member is not treated as such a worker.
func TestSlowWorker(t *testing.T) {
	o, _ := observer(t, observetest.Answers())
	o.File.Spec.Hosts[2].Roles = []string{spec.RoleWorker}
	if _, err := o.Observe(t.Context()); err != nil {
		t.Fatal(err)
	}
	end := make(chan struct{})
	defer close(end)
	slow := func(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
		<-end
		return observetest.Answers()(ctx, c, in)
	}
	o.Hosts["cp3"].(*hosttest.Fake).Handle(slow, "sh")
	ob, err := o.observeOnce(t.Context(), []model.HostID{"cp1", "cp2", "cp3"}, waiting{workers: time.Millisecond})
	if err != nil || !ob.Overdue("cp3") || ob.Overdue("cp1") || ob.Overdue("cp2") {
		t.Errorf("%v: cp3 is slow, and the others are not", err)
	}
	for name, change := range map[string]func(){
		"a control plane": func() { o.File.Spec.Hosts[2].Roles = []string{spec.RoleControlPlane} },
		"a member":        func() { o.members = map[model.HostID]bool{"cp3": true} },
		"has etcd's data": func() { o.facts["cp3"] = inspect.Facts{Data: true} },
		"runs a server":   func() { o.facts["cp3"].Services[model.APIServer] = service.State{Installed: true} },
		"was never seen":  func() { delete(o.facts, "cp3") },
		"not in the file": func() { o.File.Spec.Hosts = o.File.Spec.Hosts[:2] },
	} {
		file, members, facts := *o.File, o.members, o.facts["cp3"]
		file.Spec.Hosts = slices.Clone(file.Spec.Hosts)
		facts.Services = maps.Clone(facts.Services)
		if !o.harmless("cp3") {
			t.Fatal("it is not harmless")
		}
		if change(); o.harmless("cp3") {
			t.Errorf("%s: it counts as harmless", name)
		}
		*o.File, o.members, o.facts["cp3"] = file, members, facts
	}
}

// The hosts that delay the first observation are reported, once.
func TestWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, _ := observer(t, func(ctx context.Context, _ host.Cmd, _ []byte) (host.Result, error) {
			<-ctx.Done()
			return host.Result{}, ctx.Err()
		})
		var told []string
		o.Waits = func(late []model.HostID, most time.Duration) { told = append(told, fmt.Sprint(late, most)) }
		ctx, cancel := context.WithCancel(t.Context())
		begun := time.Now()
		for range 2 {
			ob, err := o.Observe(ctx)
			if err != nil || ob.Have.Hosts["cp3"].Up() || !ob.Have.Hosts["cp1"].Up() {
				t.Fatalf("%v: cp1 is %v, cp3 is %v", err, ob.Have.Hosts["cp1"].Reached, ob.Have.Hosts["cp3"].Reached)
			}
		}
		if took := time.Since(begun); took != limits.Probe || !slices.Equal(told, []string{"[cp3] 20s"}) {
			t.Errorf("after %s: %q", took, told)
		}
		cancel()
		synctest.Wait()
		time.Sleep(retryEvery) // let the retry loop end
	})
}

// A host that only etcd or the API listed is observed to be gone once they no longer do.
func TestGhostsAreSeenToGo(t *testing.T) {
	o, _ := observer(t, nil)
	first := &observe.Observation{Facts: map[model.HostID]inspect.Facts{},
		API: observe.APIView{Nodes: map[model.HostID]kubeapi.NodeStatus{"old7": {}}}}
	o.addOrphans(first)
	later := &observe.Observation{Facts: map[model.HostID]inspect.Facts{}}
	o.addOrphans(later)
	if _, there := later.Facts["old7"]; !there {
		t.Fatal("it is forgotten: nobody can say that its node is deleted")
	}
	g, err := goal.Build(o.File, o.Artifacts, nil)
	if err != nil {
		t.Fatal(err)
	}
	later.Goal = g
	later.Assemble(time.Now())
	if h := later.Have.Hosts["old7"]; !h.Node.Registered.Is(false) || !h.Clean.Is(true) {
		t.Errorf("%+v", h)
	}
}
