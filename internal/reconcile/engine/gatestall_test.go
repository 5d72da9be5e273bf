package engine

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// stallGate fails if it checks a host on which the run has stopped a component that is still wanted. A real check would wait in vain.
func stallGate() *Gate {
	var before model.Cluster
	g := disruptionGate(passes)
	g.Mark = func(_ context.Context, ob *observe.Observation, _ []model.HostID) error {
		before = ob.Have.Clone()
		return nil
	}
	g.Check = func(_ context.Context, ob *observe.Observation, ids []model.HostID) error {
		for _, id := range ids {
			for v := range model.NumComponents {
				if before.At(id).Runs(v) && ob.Goal.Want.At(id).Runs(v) && !ob.Have.At(id).Runs(v) {
					return fmt.Errorf("%s is checked before its %s has started again", id, v)
				}
			}
		}
		return nil
	}
	return g
}

func TestHostIsCheckedOnlyOnceItRunsAgain(t *testing.T) {
	t.Parallel()
	const three = "cp1 cp2 cp3"
	sizes := [][2]string{{"cp1", "cp1"}, {"cp1 cp2", "cp1 cp2"}, {three, three}, {"cp1", three}, {three, "cp1"}, {three, "cp1 cp2 cp4"}}
	changes := [][]model.Component{{model.Etcd}, {model.Containerd}, {model.APIServer, model.Scheduler},
		{model.Etcd, model.APIServer, model.Containerd, model.Kubelet}}

	for _, size := range sizes {
		for _, changed := range changes {
			for _, staticPods := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) {
					w := simulated(1, size[0], size[1])
					w.outdate(changed)
					if staticPods {
						w.truth, w.want = steptest.Pods(w.truth), steptest.Pods(w.want)
					}

					if err := w.applyThrough(t, stallGate()); err != nil {
						t.Errorf("%q, new settings for %v, static pods %t: %v", size, changed, staticPods, err)
					}
				})
			}
		}
	}
}

// outdate gives components older settings, wherever they run.
func (w *world) outdate(components []model.Component) {
	for _, id := range w.truth.IDs() {
		w.truth.Edit(id, func(h *model.Host) {
			for _, v := range components {
				if h.Runs(v) {
					h.Components[v].Disk = model.Is("older")
					h.Components[v].Running = model.Is("older")
				}
			}
		})
	}
}
