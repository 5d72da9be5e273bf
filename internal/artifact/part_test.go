package artifact

import (
	"os"
	"slices"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/random"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestPartsOfASet(t *testing.T) {
	s, err := OpenStore(t.TempDir())
	testenv.Check(t, err)
	v, err := Resolve("v1.34.3", nil)
	testenv.Check(t, err)
	imgs, err := imagesOf([]string{"pause", "kube-proxy"})
	testenv.Check(t, err)
	made := map[string]v1.Image{}
	whole, err := s.imageSet(t.Context(), imageKey("upstream", "all", "amd64", v, nil), "all", imgs, v, nil,
		func(img image, _ string) (_ v1.Image, err error) {
			made[img.name], err = random.Image(100, 2)
			return made[img.name], err
		})
	testenv.Check(t, err)
	pause, proxy := imgs[1].ref(v), imgs[0].ref(v)
	if all, found, err := s.Subset(t.Context(), whole, v, "amd64", []string{pause, proxy}); all != whole || len(found) != 2 || err != nil {
		t.Errorf("all images: %v with %v, %v", all, found, err)
	}
	if _, found, err := s.Subset(t.Context(), whole, v, "amd64", []string{"other:1"}); len(found) != 0 || err != nil {
		t.Errorf("no image: %v, %v", found, err)
	}
	part, _, err := s.Subset(t.Context(), whole, v, "amd64", []string{proxy, "other:1"})
	testenv.Check(t, err)
	if _, found, err := s.Subset(t.Context(), part, v, "amd64", []string{pause, proxy}); !slices.Equal(found, []string{proxy}) {
		t.Errorf("the subset has %v, %v", found, err)
	}

	const ref = "docker.io/kubesphere/kube-proxy:v1.34.3"
	single, err := s.Single(t.Context(), whole, v, "amd64", "kube-proxy", ref)
	testenv.Check(t, err)
	f, err := os.Open(single.Path)
	testenv.Check(t, err)
	defer f.Close()
	got, err := imageIn(f, ref)
	testenv.Check(t, err)
	is, _ := got.Digest()
	if want, _ := made["kube-proxy"].Digest(); is != want {
		t.Errorf("the image is %s, want %s", is, want)
	}
	for _, img := range imgs {
		if _, err := imageIn(f, img.ref(v)); err == nil {
			t.Errorf("it also has %s", img.ref(v))
		}
	}
}
