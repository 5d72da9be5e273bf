package engine

import (
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/util/testenv"
)

// A scheduler that lost its lease during a slow restart exits some seconds after the API is back.
func TestRunStartsALeaderThatExitsLate(t *testing.T) {
	const renewDeadline, lastRequest = 10 * time.Second, 4 * time.Second
	for _, restarted := range []model.Component{model.APIServer, model.Etcd} {
		exits := 0
		for seed := range uint64(8) {
			synctest.Test(t, func(t *testing.T) {
				w := simulated(seed, "cp1", "cp1")
				w.truth.Edit("cp1", func(h *model.Host) { h.Components[restarted].Running = model.Is("older") })
				exit := func() {
					w.mu.Lock()
					defer w.mu.Unlock()
					exits++
					w.truth.Edit("cp1", func(h *model.Host) { run.Pause(h, model.Scheduler) })
				}
				first := true
				e := &Engine{eyes: w, rules: w.rules(), Events: func(ev Event) {
					if ev.Kind != StepDone || !first {
						return
					}
					first = false
					if time.Duration(ev.Took) > renewDeadline {
						time.AfterFunc(lastRequest, exit)
					}
				}}

				p, _, err := e.Plan(t.Context())
				testenv.Check(t, err)
				testenv.Check(t, e.Apply(t.Context(), p))
				time.Sleep(time.Minute)
				synctest.Wait()

				if err := w.done(); err != nil {
					t.Errorf("%s, seed %d: %v", restarted, seed, err)
				}
			})
		}
		if exits == 0 {
			t.Errorf("no restart of %s was slow enough", restarted)
		}
	}
}

func TestLostLeaseIsNotACrashLoop(t *testing.T) {
	exited := service.State{CrashLooping: true}
	f := inspect.Facts{Services: map[model.Component]service.State{model.Scheduler: exited, model.Kubelet: exited}}
	l := leases{atRisk: []served{{"cp1", model.Scheduler}}}

	for at, want := range map[served]bool{{"cp1", model.Scheduler}: false, {"cp1", model.Kubelet}: true, {"cp2", model.Scheduler}: true} {
		if got := l.crashLooping(at.host, f)(at.what); got != want {
			t.Errorf("%s on %s: got %t", at.what, at.host, got)
		}
	}
}
