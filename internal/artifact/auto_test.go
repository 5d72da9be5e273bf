package artifact

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/util/testenv"
)

// stocked returns a store that already holds a kubectl and an image set.
func stocked(t *testing.T) (*Store, Versions) {
	t.Helper()
	s := newStore(t)
	v, err := Resolve(DefaultKubernetes, nil)
	if err != nil {
		t.Fatal(err)
	}
	add := func(key Key, name, content string, of origin) {
		t.Helper()
		from := filepath.Join(s.root, "tmp", name)
		testenv.WriteFile(t, from, content, 0o644)
		f, err := s.add(name, from)
		if err == nil {
			err = s.record(key, time.Second, of, f)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	plain := strings.TrimPrefix(v.Kubernetes, "v")
	add(Key{Source: "modules", Component: "kubernetes", Version: plain, Arch: "amd64", Recipe: "r"}, "kubectl", "program", origin{})
	refs := map[string]string{}
	for _, name := range SystemdImages(false) {
		ref, err := ImageRef(v, name)
		if err != nil {
			t.Fatal(err)
		}
		refs[ref] = "sha256:x"
	}
	add(Key{Source: "upstream", Component: "images-systemd", Version: v.Kubernetes, Arch: "amd64", Recipe: "r"}, "images-systemd.tar",
		"images", origin{images: refs})
	return s, v
}

// auto returns an Auto that downloads from base and has no Go toolchain.
func auto(t *testing.T, s *Store, beside, base string, trust Trust) *Auto {
	t.Helper()
	t.Setenv("PATH", t.TempDir())
	src, err := NewSource("auto", s, trust, beside)
	if err != nil {
		t.Fatal(err)
	}
	a := src.(*Auto)
	for host := range a.upstream.bases {
		a.upstream.bases[host] = base
	}
	return a
}

const nowhere = "http://127.0.0.1:1"

func TestAutoTakesWhatTheStoreHas(t *testing.T) {
	s, v := stocked(t)
	a := auto(t, s, "", nowhere, Trust{})
	files, err := a.Fetch(t.Context(), v, "amd64", []string{"kubectl"}, nil)
	if err != nil || len(files) != 1 || files[0].Size != int64(len("program")) {
		t.Fatalf("%v %v", files, err)
	}
	if f, err := a.Images(t.Context(), v, "amd64", "systemd", SystemdImages(false), nil); err != nil || f.Size != int64(len("images")) {
		t.Errorf("%v %v", f, err)
	}
	// A different image set needs a different archive.
	if _, err := a.Images(t.Context(), v, "amd64", "systemd", SystemdImages(true), nil); !errors.As(err, new(NoSourceError)) {
		t.Errorf("%v", err)
	}
	list, err := s.Missing(v, "amd64", Needed{[]string{"kubectl", "etcd"}, "systemd", SystemdImages(false)})
	if err != nil || len(list) != 1 || list[0] != "etcd "+v.Etcd {
		t.Errorf("missing: %q %v", list, err)
	}
}

func TestAutoNamesAllWays(t *testing.T) {
	s, v := stocked(t)
	dir := t.TempDir()
	_, err := auto(t, s, dir, nowhere, Trust{}).Fetch(t.Context(), v, "amd64", []string{"etcd"}, nil)
	if !errors.As(err, new(NoSourceError)) {
		t.Fatal(err)
	}
	testenv.Contains(t, err.Error(), "etcd "+v.Etcd, "quorate artifacts build", filepath.Join(dir, BundleName(v, "amd64")), "HTTPS_PROXY",
		"baseURLs", "go.dev/dl")
}

func TestAutoChoosesDownloadsThatAnswer(t *testing.T) {
	s, v := stocked(t)
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	a := auto(t, s, "", server.URL, Trust{BaseURLs: map[string]string{"dl.k8s.io": server.URL}})
	if _, err := a.Fetch(t.Context(), v, "amd64", []string{"etcd"}, nil); !errors.As(err, new(gone)) && !errors.As(err, new(UnpinnedError)) {
		t.Errorf("%v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := auto(t, s, "", nowhere, Trust{}).Fetch(ended, v, "amd64", []string{"etcd"}, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("interrupted: %v", err)
	}
}

// A pinned checksum applies to a download, so neither a stored nor a locally built file can be checked against it.
func TestAutoPinnedIsDownloaded(t *testing.T) {
	s, v := stocked(t)
	a := auto(t, s, "", nowhere, Trust{Checksums: map[string]string{"dl.k8s.io/x": strings.Repeat("0", 64)}})
	if _, err := a.Fetch(t.Context(), v, "amd64", []string{"kubectl"}, nil); !errors.As(err, new(NoSourceError)) {
		t.Errorf("%v", err)
	}
}

func TestBundle(t *testing.T) {
	from, v := stocked(t)
	a := auto(t, from, "", nowhere, Trust{})
	files, err := a.Fetch(t.Context(), v, "amd64", []string{"kubectl"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	images, err := a.Images(t.Context(), v, "amd64", "systemd", SystemdImages(false), nil)
	if err != nil {
		t.Fatal(err)
	}
	var one, two bytes.Buffer
	if err := errors.Join(from.Export(&one, append(files, images)), from.Export(&two, []File{images, files[0]})); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(one.Bytes(), two.Bytes()) {
		t.Error("the same files make another bundle")
	}
	dir := t.TempDir()
	at := filepath.Join(dir, BundleName(v, "amd64"))
	testenv.WriteFile(t, at, one.Bytes(), 0o644)
	to := newStore(t)
	got, err := auto(t, to, dir, nowhere, Trust{}).Fetch(t.Context(), v, "amd64", []string{"kubectl"}, nil)
	if err != nil || got[0].SHA256 != files[0].SHA256 {
		t.Fatalf("%v %v", got, err)
	}
	// A file that does not match its checksum is rejected.
	bad := bytes.Replace(one.Bytes(), []byte("program"), []byte("progrXm"), 1)
	testenv.WriteFile(t, at, bad, 0o644)
	empty, err := OpenStore(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	_, err = auto(t, empty, dir, nowhere, Trust{}).Fetch(t.Context(), v, "amd64", []string{"kubectl"}, nil)
	if err == nil || !strings.Contains(err.Error(), "kubectl is corrupt") {
		t.Errorf("%v", err)
	}
	if list, _ := empty.List(); len(list) > 0 {
		t.Errorf("a damaged bundle was taken: %v", list)
	}
}

// quorate's own binaries are built, not downloaded.
func TestAutoBuildsItsOwn(t *testing.T) {
	s, v := stocked(t)
	if _, err := auto(t, s, "", nowhere, Trust{}).Fetch(t.Context(), v, "amd64", []string{"quorate-test"}, nil); !errors.Is(err, errNoGo) {
		t.Errorf("%v", err)
	}
}

// delayed is a server that responds after that time.
type delayed time.Duration

func (d delayed) RoundTrip(r *http.Request) (*http.Response, error) {
	time.Sleep(time.Duration(d))
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return httptest.NewRecorder().Result(), nil
}

func TestProbeOutlastsALostDNSQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := Upstream{bases: map[string]string{"dl.k8s.io": nowhere}, client: &http.Client{Transport: delayed(6 * time.Second)}}
		if err := u.reachable(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
