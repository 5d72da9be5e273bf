package precond

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
)

// serving returns a healthy control plane node that runs a version of a component.
func serving(v model.Component, version string) model.Host {
	h := model.Host{Roles: model.ControlPlane | model.EtcdHost, Reached: model.Is(true), Ready: model.Is(true),
		Etcd: model.EtcdState{Member: model.Is(model.Voter), Healthy: model.Is(true)}}
	h.Components[v] = model.ComponentState{Disk: model.Is("x"), Running: model.Is("x"), Version: version}
	return h
}

var minorUpgrades = map[model.Component][2]string{model.APIServer: {"v1.35.2", "v1.36.3"}, model.Etcd: {"3.6.18", "3.7.5"}}

func TestNewHostCanBeginAnUpgrade(t *testing.T) {
	for v, versions := range minorUpgrades {
		for i, version := range versions {
			c, want, added := model.New("t"), serving(v, version), serving(v, "")
			added.Ready, added.Etcd.Member, added.Components[v].Disk = model.Is(false), model.Is(model.Learner), model.Is("")
			c.Put("cp1", serving(v, versions[0]))
			c.Put("cp2", added)
			if got := BeginsUpgrade(c, &added, &want, v); got != (i == 1) {
				t.Errorf("%s %s joins %s: %v", v, version, versions[0], got)
			}
			c.Edit("cp1", func(h *model.Host) { h.Roles = 0 })
			if BeginsUpgrade(c, &added, &want, v) {
				t.Errorf("%s %s requires a snapshot that no remaining member can hold", v, version)
			}
		}
	}
}

func TestRollbackNeedsAHostWithTheOldVersion(t *testing.T) {
	for v, versions := range minorUpgrades {
		have, old, removed := serving(v, versions[1]), serving(v, versions[0]), serving(v, versions[0])
		removed.Departed, removed.Etcd.Member = model.Is(true), model.Is(model.NoMember)
		for want, other := range map[string]model.Host{"": old, "are upgraded": removed, "cp2 could not be queried": {Roles: old.Roles}} {
			c := model.New("t")
			c.Put("cp1", have)
			c.Put("cp2", other)
			if got := refusedVersions(c, &have, &old).Error(); (got == "") != (want == "") || !strings.Contains(got, want) {
				t.Errorf("%s: %q, want %q", v, got, want)
			}
			if ends := On("cp1", &have).EndsRollback(c, &old, v); ends != (want != "") {
				t.Errorf("%s: the plan warns: %v; a rollback is then refused with %q", v, ends, want)
			}
		}
	}
}
