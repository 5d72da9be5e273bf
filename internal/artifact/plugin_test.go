package artifact

import (
	"errors"
	"io"
	"log"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"

	"quorate.dev/quorate/internal/artifact/registrytest"
)

// registryWith serves a different image under each name, and returns their digests.
func registryWith(t *testing.T, names ...string) (url string, digests []string) {
	t.Helper()
	s := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(s.Close)
	for _, name := range names {
		img, err := random.Image(100, 1)
		config, err2 := img.ConfigFile()
		config.OS, config.Architecture = "linux", "amd64"
		img, err3 := mutate.ConfigFile(img, config)
		digest, err4 := img.Digest()
		if err := errors.Join(err, err2, err3, err4); err != nil {
			t.Fatal(err)
		}
		registrytest.Push(t, s.Client(), s.URL+"/"+name, img)
		digests = append(digests, digest.Hex)
	}
	return s.URL, digests
}

func TestPluginImagesComeFromAMirror(t *testing.T) {
	url, digests := registryWith(t, "cache/net/node:v1")
	for _, from := range []string{"docker.io", "ghcr.io", "quay.io"} {
		store, v := stocked(t)
		ref := from + "/net/node:v1"
		get := func(sums map[string]string) error {
			src, err := NewSource("auto", store, Trust{BaseURLs: map[string]string{from: url + "/cache"}, Checksums: sums}, "")
			if err != nil || src.(*Auto).pinned {
				t.Fatalf("a plugin's checksum must not decide where binaries come from (%v)", err)
			}
			_, err = src.(*Auto).PluginImages(t.Context(), v, "amd64", []string{ref}, nil)
			return err
		}
		if err := get(nil); !errors.As(err, new(UnpinnedError)) {
			t.Errorf("%s without a checksum: %v", ref, err)
		}
		if err := get(map[string]string{ref: digests[0]}); err != nil || store.MissingOfPlugin("amd64", []string{ref}) != nil {
			t.Errorf("%s: %v", ref, err)
		}
		if err := get(map[string]string{ref: strings.Repeat("0", 64)}); err == nil {
			t.Errorf("%s: the stored image is accepted for another checksum", ref)
		}
	}
}

func TestEtcdImageFallsBackToTheReleaseTag(t *testing.T) {
	url, digests := registryWith(t, "etcd:3.6.1-0", "etcd:v3.6.1", "etcd:v3.6.2")
	store, _ := stocked(t)
	u, err := NewUpstream(store, Trust{BaseURLs: map[string]string{OfficialRegistry: url}})
	if err != nil {
		t.Fatal(err)
	}
	u.origins = u.bases
	for tag, want := range map[string]string{"3.6.1-0": digests[0], "3.6.2-0": digests[2], "3.6.3-0": ""} {
		if got, err := u.publishedImage(t.Context(), OfficialRegistry+"/etcd:"+tag); got != want || (err == nil) != (want != "") {
			t.Errorf("%s: %q, want %q (%v)", tag, got, want, err)
		}
	}
}
