package artifact

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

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

func TestNewerBundleReplacesAStoredSet(t *testing.T) {
	v, n := testenv.Must(Resolve(DefaultKubernetes, nil)), Needed{Set: "kubeadm", Images: []string{"kube-proxy"}}
	ref := testenv.Must(ImageRef(v, "kube-proxy"))
	storeWith := func(content string, made int64, tools ProxyTools) (*Store, File) {
		s := newStore(t)
		tar := filepath.Join(s.root, "images-kubeadm.tar")
		testenv.CreateFile(t, tar, content, 0o644)
		f := testenv.Must(s.add(filepath.Base(tar), tar))
		r := Record{SHA256: f.SHA256, Size: f.Size, Images: map[string]string{ref: "sha256:0"}, ProxyTools: tools, Made: time.Unix(made, 0)}
		e := Entry{Key: imageKey("modules", n.Set, "amd64", v, []byte(content)), Files: map[string]Record{f.Name: r}}
		if err := s.writeEntry(e); err != nil {
			t.Fatal(err)
		}
		return s, f
	}
	here, _ := storeWith("old", 1, ProxyTools{})
	there, want := storeWith("new", 2, ProxyTools{IPTables: true})
	var bundle strings.Builder
	if err := there.Export(&bundle, []File{want}); err != nil {
		t.Fatal(err)
	}
	a := &Auto{store: here, beside: t.TempDir()}
	testenv.CreateFile(t, a.bundle(v, "amd64"), bundle.String(), 0o644)
	if modes, err := ExpectedProxyModes(t.Context(), a, v, "amd64", n); modes != nil || err != nil {
		t.Errorf("a plan expects %q, %v", modes, err)
	}
	got := testenv.Must(a.Images(t.Context(), v, "amd64", n.Set, n.Images, nil))
	if again := a.bundleImproves(got, v, "amd64", []string{ref}); got.SHA256 != want.SHA256 || again {
		t.Errorf("got %v; the bundle would be imported again: %t", got, again)
	}
}
