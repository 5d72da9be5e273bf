package step_test

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/render/addon"
)

func TestPluginUpgradeWaitsForAllNodes(t *testing.T) {
	for name, c := range map[string]struct {
		installed model.Known[model.Installed]
		workers   string
		dead      []model.HostID
		applied   bool
	}{
		"all reachable":        {model.Valid("old"), "w1 w2", nil, true},
		"one unreachable":      {model.Valid("old"), "w1 w2", []model.HostID{"w2"}, false},
		"that one is removed":  {model.Valid("old"), "w1", []model.HostID{"w2"}, true},
		"a first installation": {model.NotInstalled(), "w1 w2", []model.HostID{"w2"}, true},
	} {
		have, want := steptest.Made("cp1 cp2 cp3", "w1 w2"), steptest.Want("cp1 cp2 cp3", c.workers)
		have.Addons[addon.AddonCNI], want.Addons[addon.AddonCNI] = c.installed, model.Valid("new")
		p := plan.Make(steptest.Observed(have, c.dead...), want, step.Rules())
		deferred := slices.ContainsFunc(p.Deferred, func(r plan.Refused) bool {
			return r.Step.Kind == "addon-cni" && strings.Contains(r.Error(), "w2 is unreachable")
		})
		if p.Last().Addons[addon.AddonCNI].Is(model.Installed{Digest: "new", Valid: true}) != c.applied || deferred == c.applied ||
			len(p.Blocked) > 0 {
			t.Errorf("%s:\n%s", name, p.Text())
		}
	}
}
