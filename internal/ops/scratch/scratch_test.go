package scratch_test

import (
	"os"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/ops/scratch/scratchtest"
)

func TestServesASnapshotWithItsOwnPrefix(t *testing.T) {
	first := scratchtest.Serve(t, "", nil, scratch.Options{ServiceCIDR: "fd00::/108", Flags: map[string]string{"etcd-prefix": "/acme/prod"}})
	first.Create(t, "/api/v1/namespaces", `{"metadata":{"name":"shop"}}`)
	snapshot := first.Snapshot(t)
	first.Close()
	if _, err := os.Stat(first.Dir); !os.IsNotExist(err) {
		t.Errorf("its directory is left: %v", err)
	}
	second := scratchtest.Serve(t, snapshot, nil, scratch.Options{})
	if _, err := second.API.Raw(t.Context(), "/api/v1/namespaces/shop", nil); err != nil {
		t.Error(err)
	}
	if groups, err := second.API.Raw(t.Context(), "/apis", nil); !strings.Contains(string(groups), "beta") {
		t.Errorf("no beta version is served: %v", err)
	}
}
