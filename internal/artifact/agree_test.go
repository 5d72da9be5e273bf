package artifact

import (
	"maps"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

// The cluster file accepts exactly the download hosts and components that this package knows.
func TestFileAgrees(t *testing.T) {
	hosts, components := spec.ArtifactKeys()
	slices.Sort(hosts)
	if want := slices.Sorted(maps.Keys(upstreamBases)); !slices.Equal(hosts, want) {
		t.Errorf("the file takes the hosts %v, we have %v", hosts, want)
	}
	if want := overridable(); !slices.Equal(components, want) {
		t.Errorf("the file takes the components %v, we have %v", components, want)
	}
}
