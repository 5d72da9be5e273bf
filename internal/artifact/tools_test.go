package artifact

import (
	"archive/tar"
	"errors"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestLibraries(t *testing.T) {
	got, err := libraries("\tlinux-vdso.so.1 (0x00007f66c02ac000)\n\tlibnftables.so.1 => /lib/x86_64-linux-gnu/libnftables.so.1 (0x0)\n" +
		"\t/lib64/ld-linux-x86-64.so.2 (0x00007f66c02ae000)\n")
	if err != nil || !slices.Equal(got, []string{"/lib/x86_64-linux-gnu/libnftables.so.1", "/lib64/ld-linux-x86-64.so.2"}) {
		t.Errorf("it reads %q, %v", got, err)
	}
	if _, err := libraries("\tlibx.so.1 => not found\n"); err == nil || !strings.Contains(err.Error(), "libx.so.1 => not found") {
		t.Errorf("a library that is missing: %v", err)
	}
}

// An image with a local binary also contains its dynamic loader and shared libraries.
func TestImageWithTools(t *testing.T) {
	testenv.Binary(t, "ldd")
	files, err := linked(t.Context(), image{tools: []tool{{"ls", "coreutils"}}}, nil, runtime.GOARCH)
	if err != nil {
		t.Fatal(err)
	}
	of := image{name: "kube-proxy", programs: []string{"ls"}, dir: "/usr/local/bin/"}
	img, err := buildImage(of, nil, files, runtime.GOARCH, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	layers, err := img.Layers()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, l := range layers {
		r, err := l.Uncompressed()
		if err != nil {
			t.Fatal(err)
		}
		for in := tar.NewReader(r); ; {
			h, err := in.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			names = append(names, h.Name)
		}
		r.Close()
	}
	if !slices.Contains(names, "usr/sbin/ls") || !slices.Contains(names, "usr/sbin/") ||
		!slices.ContainsFunc(names, func(n string) bool { return strings.Contains(n, "libc.so") }) {
		t.Errorf("it holds %q", names)
	}
}

// The version of nft is recorded with the image that contains it.
func TestNFTOf(t *testing.T) {
	const image = "registry.k8s.io/kube-proxy:v1.36.3"
	for source, nft := range map[string]string{"modules": "1.1.3", "upstream": ""} {
		s := newStore(t)
		of := origin{images: map[string]string{image: "sha256:x"}, nft: nft}
		if err := s.record(Key{Source: source, Component: "images-kubeadm"}, 0, of, File{Name: "images-kubeadm.tar"}); err != nil {
			t.Fatal(err)
		}
		// A worker's images are copied from that set later.
		testenv.Check(t, s.writeEntry(Entry{Key: Key{Source: partSource, Component: "images-worker"},
			Files: map[string]Record{"images-worker.tar": {Images: of.images, Made: time.Now().Add(time.Hour)}}}))
		if got, err := s.NFTOf(image); got != nft || err != nil {
			t.Errorf("%s: %q, %v", source, got, err)
		}
		if got, _ := s.NFTOf("other"); got != "" {
			t.Errorf("another image has %q", got)
		}
	}
	if got := nftVersion(t.Context()); got != "" && (got[0] < '0' || got[0] > '9') {
		t.Errorf("this machine's nft has the version %q", got)
	}
}
