package artifact

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestOldEtcdGetsANewerEtcdutl(t *testing.T) {
	for version, more := range map[string][]string{"3.3.10": {"etcd " + release.FallbackEtcdutl}, "3.5.9": {"etcd " + release.FallbackEtcdutl},
		"3.5.10": nil, "3.9.0": nil} {
		got, err := newStore(t).Missing(Versions{Etcd: version}, "amd64", Needed{Binaries: []string{"etcd", "etcdutl", "etcdctl"}})
		if err != nil || !slices.Equal(got, append([]string{"etcd " + version}, more...)) {
			t.Errorf("%s needs %q, %v", version, got, err)
		}
	}
}

func TestOldImageNames(t *testing.T) {
	for version, want := range map[string][]string{
		"v1.14.10": {"registry.k8s.io/coredns:1.3.1", "registry.k8s.io/etcd:3.3.10"},
		"v1.21.2":  {"registry.k8s.io/coredns/coredns:v1.8.0", "registry.k8s.io/etcd:3.4.13-0"},
	} {
		if _, got, err := setOf(testenv.Must(Resolve(version, nil)), "set", []string{"coredns", "etcd"}); !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v", version, got, err)
		}
	}
}

// Only a release that never had a checksum file is verified against the project's own copy.
func TestReleaseWithoutAChecksumFile(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/release/{version}/bin/linux/amd64/kubelet", func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("genuine")) })
	mux.HandleFunc("/mirror/", func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("modified")) })
	project := httptest.NewTLSServer(mux)
	defer project.Close()
	fetch := func(version, mirror string) ([]File, error) {
		u := testenv.Must(NewUpstream(newStore(t), Trust{BaseURLs: map[string]string{"dl.k8s.io": project.URL + mirror}}))
		u.client, u.origins = project.Client(), map[string]string{"dl.k8s.io": project.URL}
		return u.Fetch(t.Context(), Versions{Kubernetes: version}, "amd64", []string{"kubelet"}, nil)
	}
	if files, err := fetch("v1.15.12", ""); err != nil || files[0].SHA256 != host.Sum([]byte("genuine")) {
		t.Errorf("from the project: %v, %v", files, err)
	}
	if _, err := fetch("v1.15.12", "/mirror"); !IsMismatch(err) {
		t.Errorf("from a mirror with another file: %v", err)
	}
	if _, err := fetch("v1.16.0", ""); err == nil {
		t.Error("a newer release was accepted without its checksum file")
	}
}
