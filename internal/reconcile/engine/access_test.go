package engine

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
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
