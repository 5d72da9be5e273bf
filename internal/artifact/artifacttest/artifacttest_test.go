//go:build linux

package artifacttest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestBinaryPicksTheVersionAndArchitecture(t *testing.T) {
	t.Setenv("QUORATE_TEST_STRICT", "1")
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	dir := store(t).Dir()
	versions := []string{"3.5.1", "3.6.5", "3.6.8"}
	for _, version := range versions {
		for _, arch := range []string{"386", runtime.GOARCH, "s390x"} {
			content := version + " " + arch
			sum := fmt.Sprintf("%x", sha256.Sum256([]byte(content)))
			entry := fmt.Sprintf(`{"component":"etcd","version":%q,"arch":%q,"files":{"etcd":{"sha256":%q,"size":%d}}}`,
				version, arch, sum, len(content))
			for path, text := range map[string]string{dir + "/sha256/" + sum + "/etcd": content, dir + "/../index/" + sum + ".json": entry} {
				os.MkdirAll(filepath.Dir(path), 0o755)
				testenv.WriteFile(t, path, text, 0o600)
			}
		}
	}
	for _, version := range versions {
		got, err := os.ReadFile(Binary(t, artifact.Versions{Etcd: version}, "etcd"))
		if want := version + " " + runtime.GOARCH; string(got) != want {
			t.Errorf("got etcd %s (%v), want %s", got, err, want)
		}
	}
}
