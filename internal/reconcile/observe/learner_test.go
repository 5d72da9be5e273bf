package observe

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
)

// A learner serves local reads from its empty database while it receives and loads a snapshot. It must not be promoted then.
func TestLoadingLearnerIsNotHealthy(t *testing.T) {
	for name, c := range map[string]struct{ linearizable, responds, healthy bool }{
		"loading": {}, "caught up": {linearizable: true, healthy: true}, "serving clients": {responds: true, healthy: true},
	} {
		o := &Observation{Goal: observetest.Outside(t, "api.prod.example:8443"),
			Facts: map[model.HostID]inspect.Facts{"cp2": {Data: true, EtcdLocal: true, EtcdHealth: c.linearizable}},
			Etcd:  EtcdView{Learners: map[model.HostID]bool{"cp2": true}}}
		if c.responds {
			o.Etcd.Status = map[model.HostID]etcd.Status{"cp2": {Learner: true}}
		}
		if o.Assemble(time.Now()); !o.Have.Hosts["cp2"].Etcd.Healthy.Is(c.healthy) {
			t.Errorf("%s: healthy is %v", name, o.Have.Hosts["cp2"].Etcd.Healthy)
		}
	}
}
