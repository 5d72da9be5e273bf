package engine

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/limits"
)

// An API server that is being removed stops responding for a while, or etcd's member list cannot be read. Removing that server from the
// load balancers at this point would make the restart of another riskier than approved. The engine waits for it, but not forever.
func TestSteady(t *testing.T) {
	for name, late := range map[string]func(*model.Cluster){
		"an API server": func(c *model.Cluster) { c.Edit("cp1", func(h *model.Host) { h.Ready = model.Is(false) }) },
		"etcd's list of members": func(c *model.Cluster) {
			for _, id := range c.Critical() {
				c.Edit(id, func(h *model.Host) { h.Etcd.Member = model.Unknown[model.Member]("late") })
			}
		},
	} {
		for _, silent := range []time.Duration{0, limits.Steady / 2, time.Hour} {
			t.Run(fmt.Sprintf("%s for %s", name, silent), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { lateFor(t, silent, late) })
			})
		}
	}
}

func lateFor(t *testing.T, silent time.Duration, late func(*model.Cluster)) {
	w := simulated(1, "cp1 cp2 cp3", "cp2 cp3")
	for _, id := range w.truth.IDs() {
		w.truth.Edit(id, func(h *model.Host) {
			if h.Roles.Has(model.ControlPlane) {
				h.Components[model.APIServer].Running = model.Is("older")
			}
		})
	}
	waited := false
	e := &Engine{eyes: w, rules: w.rules(), Events: func(ev Event) {
		if ev.Kind == StepRun && ev.Step.Kind == "certs" { // after they were observed serving
			w.until = time.Now().Add(silent)
		}
		waited = waited || strings.Contains(ev.Text, "stopped responding")
	}}
	w.late = late
	p, _, err := e.Plan(t.Context())
	if err != nil || p.Empty() {
		t.Fatal(p.Text(), err)
	}
	if err = e.Apply(t.Context(), p); (err != nil) != (silent > limits.Steady) {
		t.Error(err)
	}
	if waited != (silent > 0) {
		t.Errorf("waited: %t", waited)
	}
}

// Stopping a static pod may restart the kubelet, which counts as not running for its first second. A recovery must not end there, with
// etcd stopped. It does end if the kubelet never gets beyond that.
func TestRecoveryWaitsForRestartedKubelet(t *testing.T) {
	for starting, blocked := range map[time.Duration]bool{time.Second: false, time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			w := simulated(1, "cp1", "cp1")
			w.truth, w.want = steptest.Pods(w.truth), steptest.Pods(w.want)
			w.want.Survivor, w.want.Recovery = "cp1", model.Recovery{ID: "new", Supersedes: model.SetOf("old")}
			w.facts = map[model.HostID]inspect.Facts{"cp1": {Services: map[model.Component]service.State{model.Kubelet: {Young: true}}}}
			w.until = time.Now().Add(time.Hour)
			restarted := sync.OnceFunc(func() { w.until = time.Now().Add(starting) })
			w.late = func(c *model.Cluster) {
				if c.Hosts["cp1"].Etcd.Recovery.InPlace {
					restarted()
					c.Edit("cp1", func(h *model.Host) { h.Components[model.Kubelet].Running = model.Is("") })
				}
			}
			if err := w.apply(t); errors.As(err, new(BlockedError)) != blocked || !blocked && err != nil {
				t.Errorf("the kubelet starts for %s: %v", starting, err)
			}
		})
	}
}

// Restoring a manifest restarts the kubelet. If the engine observes the host at that moment, it must not restart the kubelet once more.
// It does start one that has stopped.
func TestKubeletObservedDuringAnotherStep(t *testing.T) {
	for name, tc := range map[string]struct {
		is     service.State
		starts bool
	}{
		"just started":  {service.State{Young: true}, false},
		"restarting":    {service.State{Moving: true}, false},
		"stopped":       {service.State{}, true},
		"crash-looping": {service.State{Young: true, CrashLooping: true}, true},
	} {
		t.Run(name, func(t *testing.T) {
			started := false
			for seed := range uint64(10) { // the step has to last until the next observation of all hosts
				synctest.Test(t, func(t *testing.T) { started = startsKubelet(t, seed, tc.is) || started })
			}
			if started != tc.starts {
				t.Errorf("the engine started the kubelet: %t", started)
			}
		})
	}
}

// startsKubelet starts cp1's API server, during which its kubelet is observed once in the given state.
func startsKubelet(t *testing.T, seed uint64, is service.State) (started bool) {
	w := simulated(seed, "cp1 cp2 cp3", "cp1 cp2 cp3")
	w.truth, w.want = steptest.Pods(w.truth), steptest.Pods(w.want)
	w.truth.Edit("cp1", func(h *model.Host) { h.Components[model.APIServer].Running, h.Ready = model.Is(""), model.Is(false) })
	w.facts = map[model.HostID]inspect.Facts{"cp1": {Services: map[model.Component]service.State{model.Kubelet: is}}}
	w.late = func(c *model.Cluster) {
		w.until = time.Time{}
		if !c.At("cp1").Runs(model.APIServer) {
			c.Edit("cp1", func(h *model.Host) { h.Components[model.Kubelet].Running = model.Is("") })
		}
	}
	e := &Engine{eyes: w, rules: w.rules(), Events: func(ev Event) {
		if ev.Kind == StepRun && ev.Step.Kind == "run-kube-apiserver" {
			w.until = time.Now().Add(time.Hour)
		}
		started = started || ev.Kind == StepRun && ev.Step.Kind == "run-kubelet"
	}}

	p, _, err := e.Plan(t.Context())
	if err != nil || p.Empty() {
		t.Fatal(p.Text(), err)
	}
	if err := errors.Join(e.Apply(t.Context(), p), w.done()); err != nil {
		t.Error(err)
	}
	return started
}
