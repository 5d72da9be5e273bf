package precond

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
)

func TestUnsupportedUpgrades(t *testing.T) {
	for _, c := range [][3]string{
		{"v1.20.15", "v1.21.14", "docs/old-clusters.md"}, {"v1.37.3", "v1.99.0", "newer quorate"},
		{"v1.17.5", "v1.17.17", ""}, {"v1.21.2", "v1.22.4", ""}, {"v1.99.0", "v1.99.1", ""},
	} {
		var have, want model.Host
		have.Components[model.APIServer].Version, want.Components[model.APIServer].Version = c[0], c[1]
		if got := refusedVersions(model.New("t"), &have, &want); (got == "") != (c[2] == "") || !strings.Contains(got, c[2]) {
			t.Errorf("%s to %s: %q, want %q", c[0], c[1], got, c[2])
		}
	}
}
