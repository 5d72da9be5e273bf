package fetch

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
)

func TestMetricsServerIsFetchedUnlessSkipped(t *testing.T) {
	for _, skip := range []bool{false, true} {
		_, sets := Selection{AnyCluster: true, TestImage: true, SkipMetricsServer: skip}.needed(spec.AMD64)
		for image, want := range map[string]bool{"metrics-server": !skip, "kube-apiserver": true, "quorate-test": true} {
			if got := slices.ContainsFunc(sets, func(n artifact.Needed) bool { return slices.Contains(n.Images, image) }); got != want {
				t.Errorf("--skip-metrics-server=%t: %s is fetched: %t", skip, image, got)
			}
		}
	}
}
