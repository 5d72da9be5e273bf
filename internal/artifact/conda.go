package artifact

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/release"
)

// condaForge gets Kubernetes' binaries from conda-forge, using the package manager on this machine. They are dynamically linked, and need
// glibc 2.17 or newer on the hosts.
type condaForge struct {
	store *Store
	tool  string // micromamba, mamba or conda; "" if none is installed
}

// condaPackages lists the packages that contain each component's binaries.
var condaPackages = map[string][]string{
	"kubernetes": {"kubernetes-server", "kubernetes-node", "kubernetes-client"},
	"coredns":    {"coredns"},
	"etcd":       {"etcd"},
}

// condaPlatforms has conda's name for each architecture.
var condaPlatforms = map[string]string{"amd64": "linux-64", "arm64": "linux-aarch64"}

// condaDNS is the only version of CoreDNS that is taken from conda-forge. It is linked statically, as its image requires, and reads
// discovery.k8s.io/v1. It is old, so only labs choose it.
const condaDNS = "1.8.4"

// takenFromConda reports whether conda-forge's build of a version is used. Its etcd is linked statically.
func takenFromConda(component, version string) bool {
	switch component {
	case "coredns":
		return version == condaDNS
	case "etcd":
		return !release.EtcdModules.In(version)
	}
	return true
}

func findConda(store *Store) condaForge {
	if runtime.GOOS == "linux" {
		for _, name := range []string{"micromamba", "mamba", "conda"} {
			if at, err := exec.LookPath(name); err == nil {
				return condaForge{store, at}
			}
		}
	}
	return condaForge{store: store}
}

// has reports whether conda-forge may be able to provide a component for arch.
func (c condaForge) has(component, arch string) bool {
	return c.tool != "" && condaPackages[component] != nil && arch == runtime.GOARCH
}

// fetch adds a component to the store and returns its version. which is a conda version constraint, such as "==1.34.3" or ">=1.34,<1.37";
// the newest match is used.
func (c condaForge) fetch(ctx context.Context, component, which, arch string, progress func(Event)) (version string, all map[string]File,
	err error) {
	tell, start := teller(component, progress), time.Now()
	w, err := c.store.begin(ctx, "conda-forge-"+component+"-"+arch, func() { tell("wait", "another quorate is downloading it", 0, 0) })
	if err != nil {
		return "", nil, err
	}
	defer w.end()
	tell("download", "from conda-forge", 0, 0)
	root := filepath.Join(w.dir, "root")
	args := []string{"create", "--yes", "--quiet", "--prefix", root, "--override-channels", "--channel", "conda-forge"}
	for _, p := range condaPackages[component] {
		args = append(args, p+which)
	}
	cmd := exec.CommandContext(ctx, c.tool, args...)
	// Use a temporary package cache, or conda would keep a second copy of everything. Its default platform may not be quorate's.
	cmd.Env = append(os.Environ(), "CONDA_PKGS_DIRS="+filepath.Join(w.dir, "packages"), "CONDA_SUBDIR="+condaPlatforms[arch])
	if out, err := cmd.CombinedOutput(); ctx.Err() != nil {
		return "", nil, ctx.Err()
	} else if err != nil {
		return "", nil, fmt.Errorf("%s %s: %w\n%s", c.tool, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	if version, err = condaVersion(root, condaPackages[component][0]); err != nil {
		return "", nil, err
	}
	all = map[string]File{}
	r, _ := recipeOf(component) // every component in condaPackages has one
	for _, p := range r.programs() {
		if p == "etcdutl" { // those versions have none
			continue
		}
		if all[p], err = c.store.add(p, filepath.Join(root, "bin", p)); err != nil {
			return "", nil, err
		}
	}
	key := Key{Source: "conda-forge", Component: component, Version: version, Arch: arch}
	if err := c.store.record(key, time.Since(start), origin{}, slices.Collect(maps.Values(all))...); err != nil {
		return "", nil, err
	}
	tell("done", strings.Join(slices.Sorted(maps.Keys(all)), " "), len(all), len(all))
	return version, all, nil
}

// condaVersion returns the version of a package that is installed under root.
func condaVersion(root, name string) (string, error) {
	notes, err := filepath.Glob(filepath.Join(root, "conda-meta", name+"-[0-9]*.json"))
	if err != nil || len(notes) != 1 {
		return "", fmt.Errorf("determine the version of %s from conda-forge: found %d records of it in %s", name, len(notes), root)
	}
	data, err := os.ReadFile(notes[0])
	if err != nil {
		return "", err
	}
	var note struct{ Version string }
	if err := json.Unmarshal(data, &note); err != nil || note.Version == "" {
		return "", fmt.Errorf("determine the version of %s from conda-forge: %s has no version: %w", name, notes[0], err)
	}
	return note.Version, nil
}
