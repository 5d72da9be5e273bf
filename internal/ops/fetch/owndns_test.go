package fetch

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
)

func TestOwnDNSNeedsNoCoreDNS(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	for _, own := range []bool{false, true} {
		file := &spec.Cluster{Spec: spec.Spec{Hosts: []spec.Host{{Roles: []string{spec.RoleWorker}}}}}
		file.Spec.Addons.OwnDNS = own
		if images := (Fetcher{File: file}).Needed(spec.AMD64).Images; slices.Contains(images, "coredns") == own {
			t.Errorf("ownDNS %t: %v", own, images)
		}
	}
}
