package step_test

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

func TestFullEtcdRestartsBeforeAnyWrite(t *testing.T) {
	for _, members := range []string{"cp1", "cp1 cp2 cp3"} {
		for _, adopted := range []bool{false, true} {
			have, want := steptest.Made(members, "w1"), steptest.Want(members, "w1")
			if have.Addons["cluster"] = model.Valid("earlier"); adopted {
				have, want = steptest.Adopted(steptest.Pods(have), steptest.Pods(want))
				have.Addons["kubeadm"] = model.Valid(model.Older)
			}
			all := steptest.Hosts(members)
			for _, id := range all.List() {
				have.Edit(id, func(h *model.Host) {
					h.Components[model.Etcd].Disk, h.Components[model.Etcd].Running = model.Is(model.Older), model.Is(model.Older)
				})
			}
			for _, enough := range []bool{true, false} {
				have.Writes = model.Writes{NoSpace: true, CanDisarm: enough, AwaitQuota: all}
				p := plan.Make(have, want, step.Rules())
				var order []string
				for _, st := range p.Stages {
					for _, s := range st.Steps {
						if a := s.About(); a.ChangesObjects {
							order = append(order, "write")
						} else if a.Kind == "run-etcd" || a.Kind == "disarm" {
							order = append(order, a.Kind)
						}
					}
				}
				expected := map[bool]string{true: "run-etcd disarm write", false: "run-etcd"}[enough]
				if strings.Join(slices.Compact(order), " ") != expected || len(p.Blocked) > 0 || (len(p.Deferred) == 0) != enough {
					t.Errorf("%s, adopted %t: want %s:\n%s", members, adopted, expected, p.Text())
				}
			}
		}
	}
}
