package goal

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestUnitsOfOldHost(t *testing.T) {
	g, old := build(t, clusterFile, map[model.HostID]HostTraits{"cp1": {OldHost: true}}), shelltest.NewOldHost(t, nil)
	for id, accepted := range map[model.HostID]bool{"cp1": true, "w1": false} {
		h := g.Hosts[id]
		h.Inputs.Spec.LoadBalancer.Kind = spec.BuiltinBalancer
		lb := testenv.Must(component.Balancer(h.Inputs))
		for _, unit := range []string{lb.Unit, h.ownUnit(keepService), h.ownUnit(recorderUnit)} {
			file := testenv.WriteFile(t, t.TempDir()+"/x.service", strings.ReplaceAll(unit, "%s", "/x"), 0o600)
			if out, err := old.Command("systemd-analyze", "verify", file).CombinedOutput(); (err == nil) != accepted {
				t.Errorf("%s: %v: %s\n%s", id, err, out, unit)
			}
		}
		if err := old.Command(lb.Verify[0][0], lb.Verify[0][1:]...).Run(); (err == nil) != accepted || (len(lb.Files) == 1) != accepted {
			t.Errorf("%s: validation: %v; %d files", id, err, len(lb.Files))
		}
	}
}
