package spec

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/release"
)

func TestUpgradeKeys(t *testing.T) {
	const file = `{apiVersion: quorate.dev/v1alpha1, kind: Cluster, metadata: {name: a}, spec: {kubernetes: {version: v1.36.3},
  controlPlaneEndpoint: "a.example:8443", hosts: [{name: a, address: 10.0.0.1, roles: [control-plane]}], upgrade: %s}}`
	for keys, want := range map[string]string{
		"{}":                           "v1.36.3 [] true",
		"{drain: no, emulate: 1.35.4}": "v1.35.4 [1.35] false",
		"{emulate: v1.36.3}":           "v1.36.3 [] true",
		"{emulate: v1.34.3}":           "not a patch release of the minor version before",
		"{emulate: 1.35}":              "not a patch release of the minor version before",
		"{emulate: true}":              "not a patch release of the minor version before",
	} {
		at := filepath.Join(t.TempDir(), "c.yaml")
		load := func(text []byte) (*Cluster, error) {
			errWrite := os.WriteFile(at, text, 0o600)
			c, _, err := Load(at)
			return c, cmp.Or(errWrite, err)
		}
		c, err := load(fmt.Appendf(nil, file, keys))
		if err == nil { // round-trip the stored form
			text, _ := Marshal(c)
			c, err = load(text)
		}
		got := fmt.Sprint(err)
		if err == nil {
			s := c.Spec.Effective()
			got = fmt.Sprintln(s.Kubernetes.Version, s.Components["kube-scheduler"].ExtraArgs[release.EmulationFlag], s.Upgrade.Drains())
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", keys, got, want)
		}
	}
}
