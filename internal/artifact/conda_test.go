package artifact

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// forge replaces the PATH with a fake micromamba that has only Kubernetes 1.34.3 and CoreDNS 1.8.4.
func forge(t *testing.T) {
	t.Helper()
	if runtime.GOOS != "linux" {
		testenv.Missing(t, "Linux")
	}
	const script = `#!/bin/sh
while [ $# -gt 0 ]; do
	case $1 in
	--prefix) root=$2 ;;
	*==1.34.3 | *'>='* | coredns==1.8.4) ok=1 ;;
	esac
	shift
done
[ "$ok" ] || { echo "nothing provides it"; exit 1; }
case $CONDA_SUBDIR in linux-64 | linux-aarch64) ;; *) echo "no platform was chosen"; exit 1 ;; esac
/bin/mkdir -p "$root/bin" "$root/conda-meta"
echo '{"version": "1.34.3"}' >"$root/conda-meta/kubernetes-server-1.34.3-h1_0.json"
echo '{"version": "1.8.4"}' >"$root/conda-meta/coredns-1.8.4-h1_0.json"
for p in kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kubectl kubeadm coredns; do echo "$p" >"$root/bin/$p"; done
`
	dir := t.TempDir()
	testenv.WriteFile(t, filepath.Join(dir, "micromamba"), script, 0o755)
	t.Setenv("PATH", dir)
}

// Binaries that conda-forge has are not compiled; the others come from another source.
func TestAutoTakesWhatCondaForgeHas(t *testing.T) {
	forge(t)
	s := newStore(t)
	src, err := NewSource("auto", s, Trust{}, "")
	if err != nil {
		t.Fatal(err)
	}
	src.(*Auto).upstream.bases["dl.k8s.io"] = nowhere
	old, err := Resolve("v1.34.3", nil)
	if err != nil {
		t.Fatal(err)
	}
	files, err := src.Fetch(t.Context(), old, runtime.GOARCH, []string{"kubelet", "kubectl"}, nil)
	if err != nil || len(files) != 2 || files[0].Name != "kubelet" || !intact(files[0]) {
		t.Fatalf("%v, %v", files, err)
	}
	if _, err := src.Fetch(t.Context(), resolved(t), runtime.GOARCH, []string{"kubelet"}, nil); err == nil ||
		!strings.Contains(err.Error(), "cannot be fetched") {
		t.Errorf("a version that is not there, without Go: %v", err)
	}
	if left, _ := filepath.Glob(s.root + "/tmp/*"); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// Quickest prefers the store, then downloads, then conda-forge, then a build from modules.
func TestQuickest(t *testing.T) {
	project := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/release/stable-1.37.txt" {
			w.Write([]byte("v1.37.9\n"))
		}
	}))
	defer project.Close()
	s := newStore(t)
	choose := func(base string) Choice {
		t.Helper()
		c, err := QuickestForLab(t.Context(), s, Trust{BaseURLs: map[string]string{"dl.k8s.io": base}}, true, nil)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	t.Setenv("PATH", t.TempDir())
	if c := choose(nowhere); c.Version != DefaultKubernetes || c.Others["coredns"] != "1.14.6-lab" {
		t.Errorf("with nothing: %+v", c)
	}
	if c := choose(project.URL); c.Version != "v1.37.9" || c.Others != nil {
		t.Errorf("with downloads: %+v", c)
	}
	forge(t)
	if c := choose(nowhere); c.Version != "v1.34.3" || c.Others["coredns"] != "1.8.4" {
		t.Errorf("with conda-forge: %+v", c)
	}
	t.Setenv("PATH", t.TempDir())
	if c := choose(nowhere); c.Version != "v1.34.3" || c.Others["coredns"] != "1.8.4" {
		t.Errorf("again, without conda-forge: %+v", c)
	}
	if c := choose(project.URL); c.Version != "v1.34.3" || c.Others != nil {
		t.Errorf("once it is in the store: %+v", c)
	}
}
