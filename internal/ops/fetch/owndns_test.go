package fetch

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
)

func TestOwnDNSNeedsNoCoreDNS(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	for i, c := range []struct {
		own, needed bool
		adopted     *spec.Adopted
	}{
		{needed: true},
		{own: true},
		{own: true, needed: true, adopted: &spec.Adopted{}},
		{own: true, adopted: &spec.Adopted{DNSImage: "registry.example/coredns:v1.0.0"}},
	} {
		file := &spec.Cluster{Spec: spec.Spec{Adopted: c.adopted, Hosts: []spec.Host{{Roles: []string{spec.RoleWorker}}}}}
		file.Spec.Kubernetes.Version, file.Spec.Kubernetes.Flavour = artifact.DefaultKubernetes, spec.FlavourKubeadm
		file.Spec.Addons.OwnDNS = c.own
		if images := (Fetcher{File: file}).Needed(spec.AMD64).Images; slices.Contains(images, "coredns") != c.needed {
			t.Errorf("case %d: %v", i, images)
		}
	}
}
