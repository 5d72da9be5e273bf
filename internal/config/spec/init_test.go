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
		if got := c.Spec.Kubernetes.Version; got != release.NewestReleased("kubernetes", minor) {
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

func TestIntermediatePatchDependsOnTheSource(t *testing.T) {
	for _, c := range []struct{ source, through, want string }{
		{"upstream", "", release.NewestReleased("kubernetes", "1.34")},
		{"upstream", "v1.34.3", "v1.34.3"},
		{"auto", "", release.Newest("kubernetes", "1.34")},
	} {
		var s Spec
		s.Artifacts.Source, s.Upgrade.Through = c.source, strings.Fields(c.through)
		path := release.Path(release.Target{Kubernetes: "v1.33.4"}, release.Target{Kubernetes: "v1.35.0"}, s.Through())
		if path[0].Kubernetes != c.want {
			t.Errorf("%+v: %v", c, path)
		}
	}
}
