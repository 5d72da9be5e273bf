package nodes

import (
	"errors"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

func TestDrainWaitsForAReadyWorker(t *testing.T) {
	node := func(roles model.Role, ready bool) model.Host {
		return model.Host{Roles: roles, Reached: model.Is(true), Node: model.NodeState{Registered: model.Is(true), Ready: model.Is(ready)}}
	}
	inTime := remote.Draining{Until: time.Now().Add(time.Hour)}
	for name, c := range map[string]struct {
		other model.Host
		drain remote.Draining
		pods  int
		want  error
	}{
		"only a control plane node is Ready": {node(model.ControlPlane, true), inTime, 1, remote.ErrNotYet},
		"the other Ready worker leaves too":  {node(0, true), inTime, 1, remote.ErrNotYet},
		"time is up":                         {node(0, true), remote.Draining{}, 1, remote.ErrBlocked},
		"forced":                             {node(0, true), remote.Draining{Force: true}, 1, nil},
		"no pods":                            {node(0, true), inTime, 0, nil},
		"another has become Ready":           {node(model.Worker, false), inTime, 1, nil},
		"another worker is Ready":            {node(model.Worker, true), inTime, 1, nil},
	} {
		have := model.Cluster{Hosts: map[model.HostID]model.Host{"old": node(0, true), "new": node(model.Worker, false), "other": c.other}}
		err := Drain{Host: precond.On("old", nil)}.awaitSuccessors(remote.Env{Have: have, Drain: c.drain}, make([]kubeapi.Pod, c.pods),
			func(id model.HostID) (bool, error) { return id == "other", nil })
		if !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A node that turns NotReady during its drain is not stopped until the drain ends. One that was NotReady before needs no drain.
func TestDrainOutlastsNotReady(t *testing.T) {
	for _, faltering := range []bool{false, true} {
		h := model.Host{Reached: model.Is(true), Node: model.NodeState{Registered: model.Is(true), Ready: model.Is(false), Faltering: faltering}}
		h.Components[model.Kubelet].Running = model.Is("digest")
		if precond.On("w1", nil).Undrained(h) != faltering {
			t.Errorf("Undrained is not %v", faltering)
		}
	}
}
