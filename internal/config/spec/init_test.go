package spec

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/release"
)

func TestInitWritesTheNewestPatches(t *testing.T) {
	for _, minor := range release.Known() {
		if release.Minor(minor) < release.OldestCreatable {
			continue
		}
		c := mustParse(t, "cluster.yaml", InitVersion("prod", minor))
		if got := c.Spec.Kubernetes.Version; got != release.Newest("kubernetes", minor) {
			t.Errorf("%s: the file has %s", minor, got)
		}
		for _, component := range []string{"etcd", "containerd", "runc"} {
			version := c.Spec.Artifacts.Versions[component]
			advice := release.Advice(component, version)
			if advice != "" || version == "" || component == "etcd" && release.Series(version) != release.Series(release.Set(minor)[component]) {
				t.Errorf("%s: the file has %s %q: %s", minor, component, version, advice)
			}
		}
	}
	_, _, err := Parse("cluster.yaml", InitVersion("prod", "1.12"))
	if err == nil || !strings.Contains(err.Error(), "v1.12 is not a version") {
		t.Errorf("an unknown version: %v", err)
	}
}
