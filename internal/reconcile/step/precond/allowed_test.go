package precond

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
)

func TestUnsupportedUpgrades(t *testing.T) {
	for _, c := range [][3]string{
		{"v1.20.15", "v1.21.14", "docs/manual-upgrade.md"}, {"v1.37.3", "v1.99.0", "newer quorate"},
		{"v1.17.5", "v1.17.17", ""}, {"v1.21.2", "v1.22.4", ""}, {"v1.99.0", "v1.99.1", ""},
	} {
		var have, want model.Host
		have.Components[model.APIServer].Version, want.Components[model.APIServer].Version = c[0], c[1]
		if got := refusedVersions(model.New("t"), &have, &want).Error(); (got == "") != (c[2] == "") || !strings.Contains(got, c[2]) {
			t.Errorf("%s to %s: %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestEtcdThatRejectsTheAPIServer(t *testing.T) {
	for _, c := range []struct {
		kubernetes, etcd string
		refused          bool
	}{{"v1.23.6", "3.5.37", true}, {"v1.23.6", "3.5.33", false}, {"v1.24.3", "3.5.37", false}} {
		have := model.Host{Roles: model.ControlPlane | model.EtcdHost}
		have.Components[model.APIServer].Version, have.Components[model.Etcd].Version = c.kubernetes, "3.5.1"
		want, cluster := have, model.New("t")
		want.Components[model.Etcd].Version = c.etcd
		cluster.Put("a", have)
		if got := refusedVersions(cluster, &have, &want).Error(); (got != "") != c.refused {
			t.Errorf("etcd %s with Kubernetes %s: %q", c.etcd, c.kubernetes, got)
		}
	}
}
