package artifact

import (
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestExtensionsWithoutMergedUsr(t *testing.T) {
	root := t.TempDir()
	testenv.CreateFile(t, root+"/sbin/xtables-nft-multi", "", 0o755)
	testenv.CreateFile(t, root+"/usr/lib/x86_64-linux-gnu/xtables/libxt_set.so", "", 0o644)
	if got := iptablesExtensions(root + "/sbin/xtables-nft-multi"); len(got) != 1 {
		t.Errorf("found %q", got)
	}
}

// A set from a bundle cannot be built again, so its record counts, even one that says nothing about its programs.
func TestProxyModesOfStoredSets(t *testing.T) {
	v, n := testenv.Must(Resolve(DefaultKubernetes, nil)), Needed{Set: "kubeadm", Images: []string{"kube-proxy"}}
	for _, c := range []struct {
		source, want string
		tools        ProxyTools
	}{
		{"upstream", "", ProxyTools{}},
		{"modules", "nftables", ProxyTools{}},
		{"modules", "nftables iptables", ProxyTools{IPTables: true}},
		{"modules", "nftables iptables ipvs", ProxyTools{IPTables: true, IPVS: true}},
	} {
		s := newStore(t)
		tar := filepath.Join(s.root, "images-kubeadm.tar")
		testenv.CreateFile(t, tar, "images", 0o644)
		of := origin{tools: c.tools, images: map[string]string{testenv.Must(ImageRef(v, "kube-proxy")): "sha256:0"}}
		if err := s.record(imageKey(c.source, n.Set, "amd64", v, nil), 0, of, testenv.Must(s.add(filepath.Base(tar), tar))); err != nil {
			t.Fatal(err)
		}
		if got, err := ExpectedProxyModes(t.Context(), &Auto{store: s}, v, "amd64", n); err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}
