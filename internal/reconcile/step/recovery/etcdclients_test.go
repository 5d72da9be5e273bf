package recovery

import (
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestWhichEtcdClientsAreRepointed(t *testing.T) {
	g := observetest.Three(t).Goal(t)
	restored := map[model.HostID]goal.HostTraits{"cp1": {Restored: true, Lost: []string{"192.0.2.77", "192.0.2.78", "192.0.2.2"}}}
	g = testenv.Must(goal.Build(g.File, g.Artifacts, restored))

	for _, c := range []struct {
		name, urls, configMap string
		want                  bool
	}{
		{"only lost members", "https://192.0.2.77:2379, https://192.0.2.78:2379", "a/b", true},
		{"after an interruption", "https://192.0.2.1:2379,https://192.0.2.2:2379,https://192.0.2.3:2379", "a/b", true},
		{"a reinstalled host", "https://192.0.2.77:2379,https://192.0.2.2:2379", "a/b", false},
		{"another etcd on a lost host", "https://192.0.2.77:6666", "a/b", false},
		{"an etcd elsewhere", "https://192.0.2.99:2379", "a/b", false},
		{"no ConfigMap", "https://192.0.2.77:2379", "", false},
	} {
		if got := mayNeedRepointing(g, kubeapi.EtcdClient{URLs: c.urls, ConfigMap: c.configMap}); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
