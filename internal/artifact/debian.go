package artifact

import (
	"context"
	"debug/elf"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/apt"
	"quorate.dev/quorate/internal/util/lists"
)

// Debian is the value of artifacts.source that adds Debian's builds to the sources of auto. They are linked dynamically,
// so a cluster with any other source never gets them, even from the store.
const Debian = "debian"

// DebianGlibc is the glibc of Debian 12. A build that needs a newer one is refused.
const DebianGlibc = "2.36"

// debianBuild says where Debian has a component. It has neither crictl nor CoreDNS.
type debianBuild struct {
	component, suite string
	packages         []string
	dir              string // of the binaries
	oldest           string // the first version that works with quorate's configuration
}

// In Debian 12 and 13, etcd and containerd are older than in forky, and containerd is too old. forky's runc needs a newer glibc.
var debianBuilds = []debianBuild{
	{"etcd", "forky", []string{"etcd-server", "etcd-client"}, "usr/bin", "3.5"},
	{"containerd", "forky", []string{"containerd"}, "usr/bin", "2.1"},
	{"cni", "forky", []string{"containernetworking-plugins"}, "usr/lib/cni", "1.1"},
	{"runc", "bookworm", []string{"runc"}, "usr/sbin", "1.1"},
}

// debianVersion matches the version of a package that holds an upstream release, rather than a snapshot or a downgrade.
var debianVersion = regexp.MustCompile(`^(?:\d+:)?(\d+\.\d+\.\d+)(?:[+~](?:ds|dfsg)\d*)?-[^-]+$`)

// debian takes binaries out of Debian's packages.
type debian struct {
	store   *Store
	archive apt.Archive
	glibc   string
}

func findDebian(store *Store) debian {
	return debian{store, apt.Archive{Mirror: apt.Mirror("/etc/apt", "bookworm"), Keyring: apt.Keyring}, DebianGlibc}
}

// builds returns those of the components that Debian may have for arch.
func (d debian) builds(arch string, components ...string) []debianBuild {
	if arch != runtime.GOARCH || !d.archive.Available() {
		return nil
	}
	return lists.Where(debianBuilds, func(b debianBuild) bool { return slices.Contains(components, b.component) })
}

// fetch adds the builds to the store, in whichever version Debian has. It reports each one that it cannot use, and goes on.
func (d debian) fetch(ctx context.Context, builds []debianBuild, arch string, progress func(Event)) error {
	if len(builds) == 0 {
		return nil
	}
	first := teller(builds[0].component, progress)
	w, err := d.store.begin(ctx, "debian-"+arch, func() { first("wait", "another quorate is downloading it", 0, 0) })
	if err != nil {
		return err
	}
	defer w.end()
	suites, failed := map[string]apt.Suite{}, map[string]error{}
	for _, b := range builds {
		tell := teller(b.component, progress)
		tell("download", "from Debian "+b.suite, 0, 0)
		if _, opened := suites[b.suite]; !opened {
			suites[b.suite], failed[b.suite] = d.archive.Open(ctx, filepath.Join(w.dir, b.suite), b.suite, arch)
		}
		if err = failed[b.suite]; err == nil {
			err = d.take(ctx, suites[b.suite], b, arch, filepath.Join(w.dir, b.component), tell)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			tell("debian", "cannot use Debian's build: "+err.Error(), 0, 0)
		}
	}
	return nil
}

// take unpacks one component below root, checks it and adds it to the store.
func (d debian) take(ctx context.Context, suite apt.Suite, b debianBuild, arch, root string, tell telling) error {
	start, version := time.Now(), ""
	for _, name := range b.packages {
		p, err := suite.Unpack(ctx, name, root)
		if err != nil {
			return err
		}
		m := debianVersion.FindStringSubmatch(p.Version)
		if m == nil || !b.supports(m[1]) || version != "" && version != m[1] {
			return fmt.Errorf("%s %s is not a version that quorate supports", name, p.Version)
		}
		version = m[1]
	}
	r, _ := recipeOf(b.component) // all of debianBuilds have one
	for _, name := range r.programs() {
		if err := d.checkLibraries(filepath.Join(root, b.dir, name)); err != nil {
			return fmt.Errorf("%s %s: %w", name, version, err)
		}
	}
	all := map[string]File{}
	for _, name := range r.programs() {
		var err error
		if all[name], err = d.store.add(name, filepath.Join(root, b.dir, name)); err != nil {
			return err
		}
	}
	key := Key{Source: Debian, Component: b.component, Version: version, Arch: arch}
	if err := d.store.record(key, time.Since(start), origin{}, slices.Collect(maps.Values(all))...); err != nil {
		return err
	}
	tell("done", strings.Join(r.programs(), " "), len(all), len(all))
	return nil
}

// supports reports whether a version is between the oldest one and the minor version that new clusters get.
func (b debianBuild) supports(version string) bool {
	newest := release.Set(DefaultKubernetes)[b.component]
	return release.Compare(version, b.oldest) >= 0 && release.Compare(release.Series(version), release.Series(newest)) <= 0
}

// checkLibraries refuses a binary that needs more than glibc and libseccomp, which systemd needs too.
func (d debian) checkLibraries(path string) error {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return fmt.Errorf("the package does not contain this file")
	}
	f, err := elf.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	libraries, err := f.ImportedLibraries()
	if err != nil || len(libraries) == 0 {
		return err
	}
	if others := lists.Without(libraries, []string{"libc.so.6", "libresolv.so.2", "libseccomp.so.2"}); len(others) > 0 {
		return fmt.Errorf("it needs %s, which hosts may not have", strings.Join(others, ", "))
	}
	needs, err := f.DynamicVersionNeeds()
	for _, library := range needs {
		for _, need := range library.Needs {
			if version, ok := strings.CutPrefix(need.Dep, "GLIBC_"); ok && release.Compare(version, d.glibc) > 0 {
				return fmt.Errorf("it needs glibc %s, and hosts may have only %s", version, d.glibc)
			}
		}
	}
	return err
}

// stored returns the newest version of Debian's build of which the store has all binaries, or "".
func (d debian) stored(component, arch string) (newest string, _ error) {
	listed, err := d.store.List()
	if err != nil {
		return "", err
	}
	r, _ := recipeOf(component)
	for _, l := range listed {
		if l.Source != Debian || l.Component != component || release.Compare(l.Version, newest) <= 0 {
			continue
		}
		if all, err := d.store.For(Debian).programs(component, l.Version, arch, r.programs()); err != nil {
			return "", err
		} else if all != nil {
			newest = l.Version
		}
	}
	return newest, nil
}
