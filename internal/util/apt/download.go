package apt

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Keyring holds the keys that sign Debian's package lists.
const Keyring = "/usr/share/keyrings/debian-archive-keyring.gpg"

// Archive is a Debian mirror and the keys that must have signed its package lists.
type Archive struct{ Mirror, Keyring string }

// settings confine apt to one directory. They are read after the machine's own, so its proxy still applies,
// but not its hooks, its pins or any exemption from signature checks.
const settings = `#clear APT::Update;
#clear APT::Default-Release;
#clear APT::Architectures;
#clear Acquire::IndexTargets::deb::DEP-11;
#clear Acquire::IndexTargets::deb::Contents-deb;
Dir::Etc { SourceList "%[1]s/sources.list"; SourceParts "-"; Preferences "-"; PreferencesParts "-"; };
Dir::State { Lists "%[1]s/lists"; status "/dev/null"; };
Dir::Cache "%[1]s/cache";
Dir::Cache::pkgcache "pkgcache.bin";
APT { Architecture "%[2]s"; Architectures { "%[2]s"; }; Update::Error-Mode "any"; Get::AllowUnauthenticated "false"; };
Acquire { AllowInsecureRepositories "false"; Languages "none"; GzipIndexes "false"; Retries "1"; http::Timeout "15"; };
`

// Available reports whether this machine has the tools and keys to download from the archive.
func (a Archive) Available() bool {
	_, noApt := exec.LookPath("apt-get")
	_, noDpkg := exec.LookPath("dpkg-deb")
	_, noKeys := os.Stat(a.Keyring)
	return noApt == nil && noDpkg == nil && noKeys == nil
}

// Suite is the package list of one Debian release, kept in a directory of its own.
type Suite struct{ dir string }

// Open downloads a release's package list into dir and verifies its signature.
func (a Archive) Open(ctx context.Context, dir, suite, arch string) (Suite, error) {
	for _, sub := range []string{"lists/partial", "cache"} {
		if err := os.MkdirAll(filepath.Join(dir, sub), 0o755); err != nil {
			return Suite{}, err
		}
	}
	for name, text := range map[string]string{
		"sources.list": fmt.Sprintf("deb [signed-by=%s] %s %s main\n", a.Keyring, a.Mirror, suite),
		"apt.conf":     fmt.Sprintf(settings, dir, arch),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return Suite{}, err
		}
	}
	s := Suite{dir}
	_, err := s.run(ctx, "apt-get", "-c", "apt.conf", "-qq", "update")
	return s, err
}

// Package is a downloaded package. apt has verified its checksum against the signed list.
type Package struct {
	File    string
	Version string // with Debian's revision, such as 2.1.9+ds1-5
}

// Unpack downloads a package and extracts its files below root. None of its scripts run.
func (s Suite) Unpack(ctx context.Context, name, root string) (Package, error) {
	if _, err := s.run(ctx, "apt-get", "-c", "apt.conf", "-qq", "download", name); err != nil {
		return Package{}, err
	}
	files, _ := filepath.Glob(filepath.Join(s.dir, name+"_*.deb"))
	if len(files) != 1 {
		return Package{}, fmt.Errorf("apt-get download %s left %d files in %s", name, len(files), s.dir)
	}
	if _, err := s.run(ctx, "dpkg-deb", "--extract", files[0], root); err != nil {
		return Package{}, err
	}
	version, err := s.run(ctx, "dpkg-deb", "--field", files[0], "Version")
	return Package{File: files[0], Version: version}, err
}

func (s Suite) run(ctx context.Context, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	var stderr strings.Builder
	cmd.Dir, cmd.Stderr = s.dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return strings.TrimSpace(string(out)), nil
}
