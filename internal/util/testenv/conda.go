package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// CondaForge returns the path of a binary. If it is not on the PATH, micromamba installs its package from conda-forge in the user's cache
// directory.
func CondaForge(t testing.TB, binary, condaPackage string) string {
	t.Helper()
	if path, err := exec.LookPath(binary); err == nil {
		return path
	}
	return InstallCondaForge(t, binary, condaPackage)
}

// InstallCondaForge is CondaForge for a binary whose name on the PATH may belong to something else.
func InstallCondaForge(t testing.TB, binary, condaPackage string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	Check(t, err)
	prefix := filepath.Join(cache, "quorate-test", condaPackage)
	path := filepath.Join(prefix, "bin", binary)
	if _, err := os.Stat(path); err == nil {
		return path
	}
	if _, err := exec.LookPath("micromamba"); err != nil {
		if os.Getenv("QUORATE_TEST_CONDA") == "optional" {
			t.Skipf("needs micromamba to install %s from conda-forge", condaPackage)
		}
		Missing(t, "%s, or micromamba to install %s from conda-forge", binary, condaPackage)
	}
	Command(t, "micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--override-channels", "--channel", "conda-forge", condaPackage)
	return path
}
