package run

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// A voter restarts only after its connections have moved, and returns to the load balancer afterwards.
func TestMemberIsDrainedBeforeItsRestart(t *testing.T) {
	for running, drained := range map[string]bool{"old": true, "new": false} {
		at, cp1, cp2 := layout.Systemd(), hosttest.New("cp1"), hosttest.New("cp2")
		var open atomic.Int32
		open.Store(2)
		lb := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, "quorate_lb_backend_sessions{backend=\"cp1\",way=\"etcd\"} %d\n", open.Add(-1))
		}))
		defer lb.Close()
		cp2.DialTo("tcp", layout.Loopback+":"+at.Balancer.HealthPort, "tcp", lb.Listener.Addr().String())
		cp2.Reply("")
		cp1.Handle(func(context.Context, host.Cmd, []byte) (host.Result, error) {
			if (open.Load() == 0 && len(cp2.Ran()) == 1) != drained {
				t.Errorf("%s: cp1 was changed with %d connections open, after %q", running, open.Load(), cp2.Ran())
			}
			return host.Result{}, nil
		})
		voter := model.Host{Roles: model.EtcdHost, Reached: model.Is(true), EtcdBackends: model.Is(model.SetOf[model.HostID]("cp1")),
			Etcd: model.EtcdState{Member: model.Is(model.Voter), Healthy: model.Is(true), Data: model.Is(true)}}
		have, want := model.New("prod"), voter
		want.Components[model.Etcd].Running, voter.Components[model.Etcd].Running = model.Is("new"), model.Is(running)
		have.Put("cp1", voter)
		voter.Components[model.Balancer].Running = model.Is("x")
		have.Put("cp2", voter)
		have.Leader = "cp2"
		member := &goal.Host{Services: [model.NumComponents]*service.Service{model.Etcd: {Name: "etcd", Unit: "[Unit]\n"}}}
		member.Methods[model.Etcd] = goal.RenderUnit
		e := remote.Env{Host: cp1, Have: have, Goal: &goal.Goal{Layout: at, Hosts: map[model.HostID]*goal.Host{"cp1": member}}, Say: t.Errorf,
			Keep: func(string, string) {}, CrashLooping: func(model.Component) bool { return false },
			On: func(id model.HostID) host.Host { return map[model.HostID]host.Host{"cp1": cp1, "cp2": cp2}[id] }}
		_ = New(precond.On("cp1", &want), have, have.At("cp1"), []model.Component{model.Etcd}).Do(t.Context(), e)
		restored := slices.ContainsFunc(cp2.Ran(), func(c string) bool { return strings.HasSuffix(c, "rm -f "+at.Balancer.Leaving) })
		if len(cp1.Ran()) == 0 || restored != drained {
			t.Errorf("%s: cp1 ran %q, and cp2 %q", running, cp1.Ran(), cp2.Ran())
		}
	}
}

// A learner's transfer is flushed and reported for as long as it advances.
func TestTransferIsFollowedToItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, begun := hosttest.New("cp2"), time.Now()
		h.Handle(func(_ context.Context, c host.Cmd, _ []byte) (host.Result, error) {
			if !slices.Contains(c.Args, "sync") {
				t.Errorf("not flushed: %q", c.Args)
			}
			return host.Result{Stdout: fmt.Append(nil, min(int(time.Since(begun).Seconds()), 600))}, nil
		}, "find")
		var last int64
		follow(t.Context(), remote.Env{Progress: func(done, _ int64) { last = done }}, etcd.Receiving(h, layout.Systemd().Etcd, 600),
			func() { time.Sleep(awaitTime) })
		if took := time.Since(begun); last != 600 || took > 600*time.Second+2*awaitTime {
			t.Errorf("%d bytes were reported after %s", last, took)
		}
	})
}

// The only member loses quorum while a second one joins as a voter. By the time it serves again, its list of members is outdated.
func TestWaitEndsAlthoughTheFilesBecomeOutdated(t *testing.T) {
	want := model.Host{Roles: model.EtcdHost, Reached: model.Is(true),
		Etcd: model.EtcdState{Member: model.Is(model.Voter), Healthy: model.Is(true), Data: model.Is(true), Bootstrapped: model.Is(true)}}
	want.Components[model.Etcd] = model.ComponentState{Disk: model.Is(service.AsFound), Running: model.Is(service.AsFound)}
	have, member := model.New("prod"), want
	member.Etcd.Healthy = model.Is(false)
	have.Put("cp1", member)
	wait := New(precond.Host{ID: "cp1", Want: &want}, have, &member, []model.Component{model.Etcd})

	have.Edit("cp1", func(h *model.Host) { h.Components[model.Etcd].Disk = model.Is(model.ListsOtherHosts) })
	if plan.Done(wait, have) {
		t.Error("the wait has ended before the member serves")
	}

	have.Edit("cp1", func(h *model.Host) { h.Etcd.Healthy = model.Is(true) })
	if !plan.Done(wait, have) {
		t.Error("the wait goes on although the member serves")
	}
}
