package artifact

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// reachTime is how long the upstream download server may take to respond before it counts as unreachable. It allows for one lost
// DNS query, which resolvers repeat after 5 s.
const reachTime = 8 * time.Second

// Auto is the default Source. It uses whatever the store has, from any source. For the rest it uses the first that is available: a bundle
// next to the cluster file, the upstream downloads, conda-forge's builds, or the Go modules.
type Auto struct {
	store    *Store
	beside   string // the cluster file's directory; "" disables bundles
	upstream *Upstream
	conda    condaForge
	debian   debian // used only if the store is that of the source debian
	modules  *Modules
	// pinned means that the cluster file has checksums, which only downloads can be verified against.
	pinned bool

	asked    bool     // the upstream downloads have been probed
	away     error    // why they are unreachable
	imported []string // the bundles that were already tried
}

// NoSourceError means that artifacts are missing and no source can provide them.
type NoSourceError struct {
	Missing string // the first missing artifact
	Bundle  string // the path at which a bundle was expected
	Why     error  // why the upstream downloads were unreachable
	Pinned  bool   // only downloads that match artifacts.checksums count
}

func (e NoSourceError) Error() string {
	if e.Pinned {
		return fmt.Sprintf("the store has no copy of %s that was verified against artifacts.checksums, and the upstream downloads did not "+
			"respond within %s (%v); set HTTPS_PROXY, or mirrors in artifacts.baseURLs; to work offline, pin everything that "+
			"quorate artifacts checksums lists, and run quorate artifacts build in advance", e.Missing, reachTime, e.Why)
	}
	return fmt.Sprintf(`%s is not in the store, and it cannot be fetched; one of these is needed:
  the store: copy it from a machine that has it, or run there, with the same cluster file: quorate artifacts build
  a bundle: put it at %s (create it with quorate artifacts bundle on a machine that has the artifacts)
  the upstream downloads: they did not respond within %s (%v); set HTTPS_PROXY, or mirrors in artifacts.baseURLs
  Go modules: install Go 1.27 or newer from https://go.dev/dl; set GOPROXY to use another proxy`, e.Missing, e.Bundle, reachTime, e.Why)
}

// Fetch returns the named binaries.
func (a *Auto) Fetch(ctx context.Context, v Versions, arch string, names []string, progress func(Event)) ([]File, error) {
	return eachComponent(v, names, func(c string, v Versions, names []string) (map[string]File, error) {
		if v.Get(c) == "" { // quorate's own, which is not published
			return byName(a.modules.Fetch(ctx, v, arch, names, progress))
		}
		version := strings.TrimPrefix(v.Get(c), "v")
		have, err := a.stored(ctx, v, arch, progress, func() (map[string]File, error) {
			if a.pinned {
				return a.upstream.pinnedBinaries(c, version, arch, names, teller(c, progress))
			}
			return a.store.programs(c, version, arch, names)
		})
		if err != nil {
			return nil, err
		}
		if have == nil {
			return a.get(ctx, c, v, arch, names, progress)
		}
		teller(c, progress)("cached", strings.Join(names, " "), len(have), len(have))
		return have, nil
	})
}

func byName(files []File, err error) (map[string]File, error) {
	out := map[string]File{}
	for _, f := range files {
		out[f.Name] = f
	}
	return out, err
}

// Images returns a tar with the named images.
func (a *Auto) Images(ctx context.Context, v Versions, arch, set string, names []string, progress func(Event)) (File, error) {
	tar, refs, err := setOf(v, set, names)
	if err != nil {
		return File{}, err
	}
	have, err := a.stored(ctx, v, arch, progress, func() (map[string]File, error) {
		if a.pinned {
			return a.upstream.pinnedImages(v, arch, set, tar, refs, teller("images-"+set, progress))
		}
		return a.store.images(tar, arch, refs)
	})
	if have != nil && a.bundleImproves(have[tar], v, arch, refs) {
		if _, err = a.store.Import(ctx, a.bundle(v, arch), teller("bundle", progress)); err == nil {
			have, err = a.store.images(tar, arch, refs)
		}
	}
	if err != nil {
		return File{}, err
	}
	if have != nil && !a.pinned && slices.Contains(names, "kube-proxy") && a.store.outdated(have[tar]) {
		if f, err := packed(ctx, a.store, a.store.fetch, v, arch, set, names, progress); err == nil {
			return f, nil
		} // a bundle has the images but not their binaries, so use it as it is
	}
	if have != nil {
		teller("images-"+set, progress)("cached", tar, 1, 1)
		return have[tar], nil
	}
	switch err := a.reach(ctx); {
	case err == nil:
		return a.upstream.Images(ctx, v, arch, set, names, progress)
	case a.pinned || ctx.Err() != nil:
		return File{}, a.none(ctx, strings.Join(refs, " and "), v, arch)
	}
	return packed(ctx, a.store, a.Fetch, v, arch, set, names, progress)
}

// stored searches the store with look and, unless checksums are pinned, again after importing a bundle. It returns nil if anything is
// missing.
func (a *Auto) stored(ctx context.Context, v Versions, arch string, progress func(Event),
	look func() (map[string]File, error)) (map[string]File, error) {
	if a.pinned {
		return look()
	}
	return a.bundled(ctx, v, arch, progress, look)
}

func (a *Auto) bundled(ctx context.Context, v Versions, arch string, progress func(Event),
	look func() (map[string]File, error)) (map[string]File, error) {
	have, err := look()
	if err != nil || have != nil || a.beside == "" || slices.Contains(a.imported, a.bundle(v, arch)) {
		return have, err
	}
	a.imported = append(a.imported, a.bundle(v, arch))
	found, err := a.store.Import(ctx, a.bundle(v, arch), teller("bundle", progress))
	if err != nil || !found {
		return nil, err
	}
	return look()
}

// bundle returns the path of the bundle for these versions. It falls back to that of a later version, which may include the intermediate
// ones.
func (a *Auto) bundle(v Versions, arch string) string {
	own := BundleName(v, arch)
	for _, version := range []string{v.Kubernetes, "v*"} {
		names, _ := fs.Glob(os.DirFS(a.beside), BundleName(Versions{Kubernetes: version}, "*"+arch+"*")) // sorted; may be multi-arch
		if n := len(names); n > 0 && (version == v.Kubernetes || names[n-1] > own) {
			return filepath.Join(a.beside, names[n-1])
		}
	}
	return filepath.Join(a.beside, own)
}

// get fetches binaries of one component that the store lacks.
func (a *Auto) get(ctx context.Context, component string, v Versions, arch string, names []string,
	progress func(Event)) (map[string]File, error) {
	if a.reach(ctx) == nil {
		return byName(a.upstream.Fetch(ctx, v, arch, names, progress))
	}
	version := strings.TrimPrefix(v.Get(component), "v")
	if a.store.debian && !a.pinned {
		if err := a.debian.fetch(ctx, a.debian.builds(arch, component), arch, progress); err != nil {
			return nil, err
		}
		if all, err := a.store.programs(component, version, arch, names); err != nil || all != nil {
			return all, err
		}
	}
	if a.conda.has(component, arch) && takenFromConda(component, version) && !a.pinned && ctx.Err() == nil {
		_, all, err := a.conda.fetch(ctx, component, "=="+version, arch, progress)
		if err == nil {
			return all, nil
		}
		teller(component, progress)("conda", "conda-forge does not have "+component+" "+version+", or does not respond", 0, 0)
	}
	if _, err := exec.LookPath("go"); err != nil || a.pinned || ctx.Err() != nil {
		return nil, a.none(ctx, component+" "+version, v, arch)
	}
	return byName(a.modules.Fetch(ctx, v, arch, names, progress))
}

// none returns the error for an artifact that no source can provide.
func (a *Auto) none(ctx context.Context, missing string, v Versions, arch string) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return NoSourceError{missing, a.bundle(v, arch), a.away, a.pinned}
}

// reach is reachable with a cached result.
func (a *Auto) reach(ctx context.Context) error {
	if !a.asked {
		a.away = a.upstream.reachable(ctx)
		a.asked = ctx.Err() == nil
	}
	return a.away
}

// reachable returns an error if the upstream downloads are unreachable.
func (u *Upstream) reachable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, u.bases["dl.k8s.io"]+"/", nil)
	if err != nil {
		return err
	}
	resp, err := u.client.Do(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// programs returns the named binaries of a component, all from one build of any source, or nil if the store has no such build.
func (s *Store) programs(component, version, arch string, names []string) (map[string]File, error) {
	return s.newest(names, func(e Entry) bool {
		return e.Component == component && strings.TrimPrefix(e.Version, "v") == version && e.Arch == arch && (s.debian || e.Source != Debian)
	})
}

// images returns the tar that holds exactly the images of these names, or CoreDNS besides, as every bundle does.
func (s *Store) images(tar, arch string, refs []string) (map[string]File, error) {
	return s.newest([]string{tar}, func(e Entry) bool { return e.hasImages(tar, arch, refs) })
}

func (e *Entry) hasImages(tar, arch string, refs []string) bool {
	r, there := e.Files[tar]
	held := slices.DeleteFunc(slices.Sorted(maps.Keys(r.Images)), func(ref string) bool {
		return strings.Contains(ref, "/coredns:") && !slices.Contains(refs, ref)
	})
	return there && e.Arch == arch && slices.Equal(held, slices.Sorted(slices.Values(refs)))
}

// newest returns the named files from the latest entry that has them all and that serves accepts.
func (s *Store) newest(names []string, serves func(Entry) bool) (map[string]File, error) {
	paths, err := filepath.Glob(filepath.Join(s.root, "index", "*.json"))
	if err != nil {
		return nil, fmt.Errorf("list index: %w", err)
	}
	defer s.verified.save()
	var best map[string]File
	var made time.Time
	for _, p := range paths {
		e, err := s.readEntry(p)
		if err != nil || !serves(e) {
			continue // skip unreadable entries
		}
		have, at := map[string]File{}, time.Time{}
		for _, n := range names {
			r, ok := e.Files[n]
			if f := s.file(n, r); ok && s.present(f) && s.verified.holds(f) {
				have[n], at = f, r.Made
			}
		}
		if len(have) == len(names) && (best == nil || at.After(made)) {
			best, made = have, at
		}
	}
	return best, nil
}

// Missing lists the components and images, with their versions, that the store lacks for an architecture. It downloads and builds
// nothing.
func (s *Store) Missing(v Versions, arch string, of Needed) (list []string, err error) {
	groups, err := byComponent(v, of.Binaries)
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		c, version := g.component, strings.TrimPrefix(g.v.Get(g.component), "v")
		if have, err := s.programs(c, version, arch, g.names); err != nil {
			return nil, err
		} else if have == nil {
			list = append(list, c+" "+version)
		}
	}
	if of.Set == "" {
		return list, nil
	}
	tar, refs, err := setOf(v, of.Set, of.Images)
	if err != nil {
		return nil, err
	}
	if have, err := s.images(tar, arch, refs); err != nil {
		return nil, err
	} else if have == nil {
		list = append(list, refs...)
	}
	return list, nil
}
