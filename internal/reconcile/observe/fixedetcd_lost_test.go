package observe

import (
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestWorkloadThatUsesOnlyLostMembers(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	restored := map[model.HostID]goal.HostTraits{"cp1": {Restored: true, Lost: []string{"192.0.2.77"}}}
	o := &Observation{Goal: testenv.Must(goal.Build(g.File, g.Artifacts, restored))}

	for urls, want := range map[string]int{
		"https://192.0.2.77:2379":                         1,
		"https://192.0.2.77:2379, https://192.0.2.1:2379": 0,
		"https://192.0.2.78:2379":                         0,
	} {
		o.API.Workloads.Etcd = []kubeapi.EtcdClient{{Workload: "DaemonSet a/b", Variable: "ETCD_ENDPOINTS", URLs: urls}}
		got := o.LostEtcdClients()
		if len(got) != want {
			t.Errorf("%s: %v", urls, got)
		}
		for _, r := range got {
			testenv.Contains(t, r.Fix, "to https://192.0.2.1:2379,https://192.0.2.2:2379,https://192.0.2.3:2379 in")
		}
	}
}
