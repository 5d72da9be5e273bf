package artifact

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"quorate.dev/quorate/internal/artifact/registrytest"
	"quorate.dev/quorate/internal/util/testenv"
)

const kubeletAddress = "dl.k8s.io/release/v1.36.3/bin/linux/amd64/kubelet"

// A mirror that serves a modified kubelet can serve a matching checksum, so only the upstream checksum is trusted.
func TestMirrorDoesNotVouchForItself(t *testing.T) {
	evil, project := newMirror(t), newMirror(t)
	evil.files[kubeletPath], evil.files[kubeletPath+".sha256"] = []byte("evil"), []byte(sumOf([]byte("evil")))
	project.files[kubeletPath+".sha256"] = []byte(sumOf([]byte("good")))
	s := newStore(t)
	_, err := mirrored(t, s, evil, project, nil).Fetch(t.Context(), resolved(t), "amd64", []string{"kubelet"}, nil)
	if err == nil || !strings.Contains(err.Error(), "published one is "+sumOf([]byte("good"))) {
		t.Errorf("%v", err)
	}
	if n, _, err := s.Verify(t.Context()); n != 0 || err != nil {
		t.Errorf("%d files in the store, %v", n, err)
	}
	// If upstream has no checksum, the mirror's is not used instead.
	delete(project.files, kubeletPath+".sha256")
	_, err = mirrored(t, s, evil, project, nil).Fetch(t.Context(), resolved(t), "amd64", []string{"kubelet"}, nil)
	if err == nil || !strings.Contains(err.Error(), `set artifacts.checksums["`+kubeletAddress+`"]`) {
		t.Errorf("%v", err)
	}
	if evil.asked[kubeletPath+".sha256"] > 0 {
		t.Error("the mirror was asked for a checksum")
	}
}

// The checksums to pin can be fetched in one call where upstream is reachable. With them, the mirror alone is enough.
func TestChecksums(t *testing.T) {
	far, project, s := newMirror(t), newMirror(t), newStore(t)
	far.files[kubeletPath], project.files[kubeletPath+".sha256"] = []byte("good"), []byte(sumOf([]byte("good")))
	etcd := archive(t, "etcd", "1")
	far.files[etcdPath], project.files[etcdSums] = etcd, []byte(sumOf(etcd)+"  etcd-v3.6.8-linux-amd64.tar.gz\n")
	of := Needed{Binaries: []string{"kubelet", "etcd", "etcdctl", "quorate-test"}}
	sums, err := mirrored(t, s, far, project, nil).Checksums(t.Context(), resolved(t), "amd64", of)
	if err != nil || len(sums) != 2 || sums[kubeletAddress] != sumOf([]byte("good")) {
		t.Fatalf("%v, %v", sums, err)
	}
	project.Close()
	u := mirrored(t, s, far, project, nil)
	if _, err := u.Fetch(t.Context(), resolved(t), "amd64", []string{"kubelet"}, nil); !errors.As(err, new(UnpinnedError)) {
		t.Errorf("without the project: %v", err)
	}
	u = mirrored(t, s, far, project, sums)
	if files, err := u.Fetch(t.Context(), resolved(t), "amd64", []string{"kubelet", "etcd"}, nil); err != nil || len(files) != 2 {
		t.Errorf("with its checksums: %v, %v", files, err)
	}
}

// Plain HTTP is allowed only for files with a pinned checksum.
func TestPlainHTTPOnlyWithPins(t *testing.T) {
	plain, project := startMirror(t, true), newMirror(t)
	good := []byte("good")
	plain.files[kubeletPath], project.files[kubeletPath+".sha256"] = good, []byte(sumOf(good))
	s := newStore(t)
	_, err := mirrored(t, s, plain, project, nil).Fetch(t.Context(), resolved(t), "amd64", []string{"kubelet"}, nil)
	var unpinned UnpinnedError
	if !errors.As(err, &unpinned) || unpinned.Address != kubeletAddress || plain.asked[kubeletPath] > 0 {
		t.Fatalf("%v; asked %v", err, plain.asked)
	}
	files, err := mirrored(t, s, plain, project, map[string]string{kubeletAddress: sumOf(good)}).Fetch(t.Context(), resolved(t), "amd64",
		[]string{"kubelet"}, nil)
	if err != nil || files[0].SHA256 != sumOf(good) || project.asked[kubeletPath+".sha256"] > 0 {
		t.Errorf("%v, %v", files, err)
	}
	if _, err := mirrored(t, s, plain, project, nil).Images(t.Context(), resolved(t), "amd64", "tests", []string{"pause"},
		nil); !errors.As(err, &unpinned) || unpinned.Address != "registry.k8s.io/pause:3.10.2" {
		t.Errorf("an image: %v", err)
	}
}

// A redirect from HTTPS to plain HTTP is not followed.
func TestNoRedirectToPlainHTTP(t *testing.T) {
	plain, project := startMirror(t, true), newMirror(t)
	plain.files["/sum"] = []byte(sumOf([]byte("evil")))
	u := mirrored(t, newStore(t), project, project, nil)
	handler := project.Config.Handler
	project.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, ".sha256") {
			http.Redirect(w, r, plain.URL+"/sum", http.StatusFound)
			return
		}
		handler.ServeHTTP(w, r)
	})
	_, err := u.Fetch(t.Context(), resolved(t), "amd64", []string{"kubelet"}, nil)
	if err == nil || !strings.Contains(err.Error(), "refusing plain HTTP") || plain.asked["/sum"] > 0 {
		t.Errorf("%v; asked %v", err, plain.asked)
	}
}

// A checksum that is pinned later applies to earlier downloads, even if only the files extracted from an archive remain.
func TestPinDecidesAboutTheStore(t *testing.T) {
	m := newMirror(t)
	old, now := archive(t, "etcd", "old", "etcdctl", "c", "etcdutl", "u"), archive(t, "etcd", "new", "etcdctl", "c", "etcdutl", "u")
	m.files[etcdPath], m.files[etcdSums] = old, []byte(sumOf(old)+"  etcd-v3.6.8-linux-amd64.tar.gz\n")
	s := newStore(t)
	if _, err := mirrored(t, s, m, m, nil).Fetch(t.Context(), resolved(t), "amd64", []string{"etcd"}, nil); err != nil {
		t.Fatal(err)
	}
	address := "github.com/etcd-io/etcd/releases/download/v3.6.8/etcd-v3.6.8-linux-amd64.tar.gz"
	fetch := func(pin string) File {
		t.Helper()
		files, err := mirrored(t, s, m, m, map[string]string{address: pin}).Fetch(t.Context(), resolved(t), "amd64", []string{"etcd"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return files[0]
	}
	if f := fetch(sumOf(old)); f.SHA256 != sumOf([]byte("old")) || m.asked[etcdPath] != 1 {
		t.Errorf("the pin of what is there: %v, asked %d times", f, m.asked[etcdPath])
	}
	m.files[etcdPath] = now
	if f := fetch(sumOf(now)); f.SHA256 != sumOf([]byte("new")) || m.asked[etcdPath] != 2 {
		t.Errorf("another pin: %v, asked %d times", f, m.asked[etcdPath])
	}
}

func TestAutoUsesPinnedDownloadsOffline(t *testing.T) {
	const pause = "registry.k8s.io/pause:3.10.2"
	m, s, v := newMirror(t), newStore(t), resolved(t)
	m.files[kubeletPath] = []byte("good")
	fetch := func(src Source) (binary, images error) {
		_, binary = src.Fetch(t.Context(), v, "amd64", []string{"kubelet"}, nil)
		_, images = src.Images(t.Context(), v, "amd64", "tests", []string{"pause"}, nil)
		return binary, images
	}
	f, _ := makeThing(t, s, "good")
	img, err := buildImage(image{name: "pause", programs: []string{"thing"}, dir: "/", bare: true}, []File{f}, nil, "amd64", t.TempDir())
	testenv.Check(t, err)
	digest, err := img.Digest()
	testenv.Check(t, err)
	good := map[string]string{kubeletAddress: sumOf([]byte("good")), pause: digest.Hex}
	wrong := map[string]string{kubeletAddress: sumOf(nil), pause: sumOf(nil)}
	u := mirrored(t, s, m, m, good)
	registrytest.Push(t, u.client, m.URL+"/mirrored/pause:3.10.2", img)
	testenv.Check(t, errors.Join(fetch(u)))
	testenv.Check(t, errors.Join(fetch(upstreamAt(t, s, m))))
	if err, _ := fetch(mirrored(t, s, m, m, wrong)); !IsMismatch(err) {
		t.Errorf("a wrong pin: %v", err)
	}
	m.Close()
	offline := func(pins map[string]string) Source {
		return &Auto{store: s, upstream: mirrored(t, s, m, m, pins), pinned: true}
	}
	testenv.Check(t, errors.Join(fetch(offline(good))))
	for _, pins := range []map[string]string{wrong, {"dl.k8s.io/other": sumOf(nil)}} {
		binary, images := fetch(offline(pins))
		for _, err := range []error{binary, images} {
			if err == nil || !strings.Contains(err.Error(), "verified against artifacts.checksums") {
				t.Errorf("with %v: %v", pins, err)
			}
		}
	}
}

// A tag is resolved at the upstream registry, whatever the mirror has under it.
func TestImagesComeByDigest(t *testing.T) {
	evil, project := newMirror(t), newMirror(t)
	s := newStore(t)
	u := mirrored(t, s, evil, project, nil)
	build := func(content string) v1.Image {
		path := filepath.Join(t.TempDir(), "thing")
		testenv.WriteFile(t, path, content, 0o755)
		f := File{Name: "thing"}
		f.Path, f.Size = path, int64(len(content))
		img, err := buildImage(image{name: "pause", programs: []string{"thing"}, dir: "/", bare: true}, []File{f}, nil, "amd64", t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		return img
	}
	push := func(m *mirror, img v1.Image) {
		registrytest.Push(t, u.client, m.URL+"/mirrored/pause:3.10.2", img)
	}
	good := build("good")
	push(evil, build("evil"))
	push(project, good)
	if _, err := u.Images(t.Context(), resolved(t), "amd64", "tests", []string{"pause"}, nil); err == nil {
		t.Error("the mirror's own image was taken")
	}
	push(evil, good)
	push(evil, build("evil")) // the good image is still available by digest
	f, err := u.Images(t.Context(), resolved(t), "amd64", "tests", []string{"pause"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	want, err := good.Digest()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := readLayout(t, f.Path)["registry.k8s.io/pause:3.10.2"].Digest(); got != want || err != nil {
		t.Errorf("%s, %v; want %s", got, err, want)
	}
	listed, err := s.List()
	if err != nil || len(listed) != 1 || listed[0].Record.Images["registry.k8s.io/pause:3.10.2"] != want.String() {
		t.Errorf("the index says %+v, %v", listed, err)
	}
	// With a pinned digest, upstream is not contacted.
	offline := mirrored(t, newStore(t), evil, startMirror(t, false), map[string]string{"registry.k8s.io/pause:3.10.2": want.Hex})
	if _, err := offline.Images(t.Context(), resolved(t), "amd64", "tests", []string{"pause"}, nil); err != nil {
		t.Error(err)
	}
}

// A stored binary that was replaced by one of the same size and modification time is not returned. It is moved aside, reported and
// rebuilt.
func TestSwappedProgramIsNotHandedOut(t *testing.T) {
	s := newStore(t)
	f, _ := makeThing(t, s, "good")
	long := time.Now().Add(-time.Hour)
	if err := os.Chtimes(f.Path, long, long); err != nil {
		t.Fatal(err)
	}
	time.Sleep(fresh + 100*time.Millisecond) // so that its verification is cached
	if _, made := makeThing(t, s, "good"); made {
		t.Fatal("a whole file was made again")
	}
	if s.verified.seen[f.Path].Size != 4 {
		t.Fatalf("not remembered: %v", s.verified.seen)
	}
	testenv.WriteFile(t, f.Path, "evil", 0o755)
	if err := os.Chtimes(f.Path, long, long); err != nil {
		t.Fatal(err)
	}
	again, err := OpenStore(s.root) // like another process, with only the cache on disk
	if err != nil {
		t.Fatal(err)
	}
	var said []string
	have, missing, err := again.lookup(testKey, []string{"thing"}, func(what, text string, _, _ int) { said = append(said, what+": "+text) })
	if err != nil || len(have) != 0 || len(missing) != 1 {
		t.Fatalf("handed out %v, missing %v, %v", have, missing, err)
	}
	kept, err := filepath.Glob(filepath.Join(s.root, "damaged", "*", "thing"))
	if err != nil || len(kept) != 1 || len(said) != 1 || !strings.HasPrefix(said[0], "damaged: ") || !strings.Contains(said[0], kept[0]) {
		t.Errorf("kept %v, said %q, %v", kept, said, err)
	}
	if data, err := os.ReadFile(kept[0]); string(data) != "evil" || err != nil {
		t.Errorf("%q, %v", data, err)
	}
	if f, made := makeThing(t, again, "good"); !made || !intact(f) {
		t.Error("not made again")
	}
}

// A symlink in place of a binary is rejected, because its target can change.
func TestLinkInTheStoreIsNotHandedOut(t *testing.T) {
	s := newStore(t)
	f, _ := makeThing(t, s, "good")
	elsewhere := filepath.Join(t.TempDir(), "thing")
	if err := errors.Join(os.Rename(f.Path, elsewhere), os.Symlink(elsewhere, f.Path)); err != nil {
		t.Fatal(err)
	}
	if have, _, err := s.lookup(testKey, []string{"thing"}, teller("thing", nil)); len(have) > 0 || err != nil {
		t.Errorf("%v, %v", have, err)
	}
}
