package engine

import (
	"context"
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
	"quorate.dev/quorate/internal/util/testenv"
)

// unchanging always returns the same observation.
type unchanging struct {
	observer
	ob *observe.Observation
}

func (u unchanging) Observe(context.Context, ...model.HostID) (*observe.Observation, error) {
	return u.ob, nil
}

// The impact of a reset is assessed by name, so the machine must be the one with that name.
func TestResetOfOneHost(t *testing.T) {
	for machine, want := range map[string]string{"cp2": "the cluster has been removed from cp2", "cp1": "the machine at its address is cp1"} {
		file := &spec.Cluster{}
		file.Spec.Hosts = []spec.Host{{Name: "cp1"}, {Name: "cp2"}}
		env, scripts := remotetest.Recording()
		e, said := New(file, goal.Artifacts{}, map[model.HostID]host.Host{"cp2": env.Host}), ""
		facts := inspect.Facts{MemberName: machine, Links: map[string]string{"etcd": "etcd"}}
		e.eyes = unchanging{ob: &observe.Observation{Have: model.New("t"), Facts: map[model.HostID]inspect.Facts{"cp2": facts},
			Goal: &goal.Goal{File: file, Hosts: map[model.HostID]*goal.Host{"cp1": {}, "cp2": {}}}}}
		e.Events = func(ev Event) { said += ev.Text }
		err := e.Reset(t.Context(), "cp2")
		if (len(*scripts) > 0) != (machine == "cp2") {
			t.Errorf("%d scripts ran on %s", len(*scripts), machine)
		}
		testenv.Contains(t, fmt.Sprint(said, err), want)
	}
}
