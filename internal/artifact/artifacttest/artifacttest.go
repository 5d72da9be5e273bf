// Package artifacttest gives tests real binaries from the user's artifact store.
// It builds nothing, and downloads only the versions of etcd that cannot be built.
package artifacttest

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/testenv"
)

// Versions returns the component versions for a test that works with any supported
// Kubernetes version: those of QUORATE_TEST_KUBERNETES, or else those that `make artifacts` provides.
func Versions(t testing.TB) artifact.Versions {
	t.Helper()
	kubernetes := os.Getenv("QUORATE_TEST_KUBERNETES")
	if kubernetes == "" {
		var err error
		if kubernetes, err = store(t).NewestKubernetes(); err != nil {
			t.Fatal(err)
		}
	}
	if kubernetes == "" {
		testenv.Missing(t, "Kubernetes in the artifact store: run `make artifacts`")
	}
	v, err := artifact.Resolve(kubernetes, nil)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// OldEtcd are the versions of etcd that kubeadm installed with Kubernetes 1.14, 1.17 and 1.21.
var OldEtcd = []artifact.Versions{{Etcd: "3.3.10"}, {Etcd: "3.4.3"}, {Etcd: "3.4.13"}}

// Binary returns the path of a binary, such as etcd or kube-apiserver, in exactly the version that v has for it.
func Binary(t testing.TB, v artifact.Versions, name string) string {
	t.Helper()
	if runtime.GOOS != "linux" {
		testenv.Missing(t, "Linux to run %s", name)
	}
	files, err := store(t).List()
	if err != nil {
		t.Fatal(err)
	}
	version := strings.TrimPrefix(v.Of(name), "v")
	if name == "etcdutl" {
		version = release.Etcdutl(version)
	} else if strings.HasPrefix(name, "etcd") && !release.EtcdModules.In(version) {
		return testenv.InstallCondaForge(t, name, "etcd=="+version)
	}
	for _, f := range files {
		if f.Present && f.Name == name && f.Arch == runtime.GOARCH && strings.TrimPrefix(f.Version, "v") == version {
			return f.Path
		}
	}
	testenv.Missing(t, "%s %s in the artifact store: run `quorate artifacts build --kubernetes-version %s`", name, version, v.Kubernetes)
	return ""
}

func store(t testing.TB) *artifact.Store {
	t.Helper()
	s, err := artifact.OpenStore("")
	if err != nil {
		testenv.Missing(t, "the artifact store: %v", err)
	}
	return s
}

// EtcdMinors returns the newest patch in the store of each minor version of etcd from 3.5 on, oldest first.
func EtcdMinors(t testing.TB) []artifact.Versions {
	t.Helper()
	files, err := store(t).List()
	if err != nil {
		t.Fatal(err)
	}
	var versions []string
	for _, f := range files {
		if f.Present && f.Name == "etcd" && f.Arch == runtime.GOARCH && f.Source != artifact.Debian && release.EtcdModules.In(f.Version) {
			versions = append(versions, f.Version)
		}
	}
	if len(versions) == 0 {
		testenv.Missing(t, "etcd in the artifact store: run `make artifacts`")
	}
	slices.SortFunc(versions, release.Compare)
	var all []artifact.Versions
	for i, version := range versions {
		if i+1 == len(versions) || release.Series(versions[i+1]) != release.Series(version) {
			all = append(all, artifact.Versions{Etcd: version})
		}
	}
	return all
}
