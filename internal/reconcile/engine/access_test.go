package engine

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// Whether kubeadm can join a control plane node depends on the configuration in the cluster.
func TestJoinsByHand(t *testing.T) {
	for _, c := range []struct {
		have model.Known[string]
		says string
	}{
		{model.Is("https://api:8443"), ""},
		{model.Is(""), "has no controlPlaneEndpoint"},
		{model.Is("https://old:6443"), "the endpoint is api:8443 in the file and still old:6443"},
		{model.Unknown[string]("no API server answers"), "no API server answers"},
	} {
		ob := &observe.Observation{Goal: &goal.Goal{Want: model.New("t")}, Have: model.New("t")}
		ob.Have.Published.KubeadmConfig, ob.Goal.Want.Published.KubeadmConfig = c.have, model.Is("https://api:8443")
		if err := JoinsByHand(ob); (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%v: %v", c.have, err)
		}
	}
}

func TestStepsAvoidAnAPIServerThatIsBeingRestarted(t *testing.T) {
	ob := &observe.Observation{Have: steptest.MadeBy(steptest.Builtin, "cp1 cp2 cp3", "w1"),
		Pending: map[model.HostID]bool{"cp2": true, "cp3": true}}
	restarting := ob.Have.Clone()
	restarting.Edit("cp1", func(h *model.Host) { run.Pause(h, model.APIServer) })

	for _, c := range []struct {
		name     string
		during   model.Cluster
		on, want model.HostID
	}{
		{"a slow host", ob.Have, "cp2", "cp1"},
		{"a slow host during the restart", restarting, "cp3", "cp3"},
		{"a worker during the restart", restarting, "w1", "cp2"},
	} {
		if got, _ := apiHost(ob, c.on, c.during); got != c.want {
			t.Errorf("%s uses the API server on %s, want %s", c.name, got, c.want)
		}
	}
}
