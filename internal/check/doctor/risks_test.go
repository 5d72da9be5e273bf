package doctor

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/testenv"
)

func withStoppedRecorder() *Seen {
	now := time.Now()
	file := &spec.Cluster{Spec: spec.Spec{Keep: &spec.Keep{History: &spec.History{}}}}
	return &Seen{now: now, Observation: &observe.Observation{
		Facts: map[model.HostID]inspect.Facts{"a": {Agent: inspect.Agent{Recorder: model.Installed{Digest: "x"}, Report: agent.Report{At: now}}}},
		Goal: &goal.Goal{File: file, Hosts: map[model.HostID]*goal.Host{"a": {}},
			Want: model.Cluster{Hosts: map[model.HostID]model.Host{"a": {}}}}}}
}

func TestStoppedRecorderIsACause(t *testing.T) {
	testenv.Contains(t, withStoppedRecorder().Judge(nil, nil).Text(), "the history recorder is stopped", "run `quorate apply`")
}
