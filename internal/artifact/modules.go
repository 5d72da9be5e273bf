package artifact

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/release"
)

// Modules is a Source that builds binaries from their Go modules with this machine's toolchain. Builds with the same versions, toolchain
// and recipes are reproducible.
type Modules struct {
	store *Store
	found func(context.Context) (golang, string, error)
}

// NewModules returns a source that builds into store.
func NewModules(store *Store) *Modules {
	return &Modules{store: store, found: findGo}
}

// Fetch builds the named binaries that are not in the store yet. Components are built one at a time, since each build uses all cores.
func (m *Modules) Fetch(ctx context.Context, v Versions, arch string, names []string, progress func(Event)) ([]File, error) {
	g, toolchain, err := m.found(ctx)
	if err != nil {
		return nil, err
	}
	return eachComponent(v, names, func(c string, v Versions, names []string) (map[string]File, error) {
		if c == "etcd" && !release.EtcdModules.In(v.Etcd) {
			return nil, fmt.Errorf("etcd %s cannot be built from Go modules; with artifacts.source: auto, quorate takes it from a bundle, from "+
				"github.com or a mirror in artifacts.baseURLs, or from conda-forge if micromamba is installed", v.Etcd)
		}
		r, err := recipeFor(c, v)
		if err != nil {
			return nil, err
		}
		files, err := m.component(ctx, g, r, r.key(v, arch, toolchain), names, progress)
		if err != nil {
			return nil, fmt.Errorf("build %s %s: %w%s", c, r.versionOf(v), err, newerGo(err))
		}
		return files, nil
	})
}

// component builds the named binaries of one recipe, unless the store has them.
func (m *Modules) component(ctx context.Context, g golang, r recipe, key Key, names []string, progress func(Event)) (map[string]File,
	error) {
	tell := teller(r.component, progress)
	lookup := func() (map[string]File, []string, error) { return m.store.lookup(key, names, tell) }
	return m.store.complete(ctx, key, names, "building", tell, lookup, func(w *work, have map[string]File, missing []string) error {
		start := time.Now()
		made, err := m.build(ctx, g, r, key, missing, w, tell)
		if err != nil {
			return err
		}
		for _, f := range made {
			have[f.Name] = f
		}
		return m.store.record(key, time.Since(start), origin{}, made...)
	})
}

// build compiles the named binaries and adds them to the store. Only w's directory is cleared after a kill. The one with go.mod and
// go.sum persists, so that a second build needs no network.
func (m *Modules) build(ctx context.Context, g golang, r recipe, key Key, names []string, w *work, tell telling) ([]File, error) {
	if r.cgo {
		if err := cgoReady(ctx, key.Arch); err != nil {
			return nil, err
		}
	}
	dir := filepath.Join(m.store.root, "build", key.lockName())
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("create build directory: %w", err)
	}
	g = g.in(dir, key.Arch, r.cgo, w)
	fetched := 0
	fetching := func(line string) {
		if mod, ok := strings.CutPrefix(line, "go: downloading "); ok {
			fetched++
			tell("download", mod, fetched, 0)
		}
	}
	sum, released, version := "", "", strings.TrimSuffix(key.Version, labDNS)
	var mods []module
	if len(r.modules) > 0 {
		tell("download", strings.Join(r.modules, " "), 0, 0)
		var err error
		if mods, err = g.download(ctx, fetching, version, r.modules); err != nil {
			return nil, err
		}
		sum, released = mods[0].Sum, mods[0].released()
	}
	if err := writeModule(dir, r, version, mods); err != nil {
		return nil, err
	}
	link := append([]string{"-s", "-w"}, stamp(r.stamps, version, sum, released)...)
	if r.cgo {
		link = append(link, "-linkmode external", "-extldflags -static")
	}
	flags := append(compilerFlags(key), "-ldflags="+strings.Join(link, " "))
	targets := r.pick(names)
	for _, group := range byTags(targets) {
		tags := "-tags=" + strings.TrimSpace(r.tags+" "+group[0].tags)
		if err := compile(ctx, g, group, tags, flags, w.dir, fetching, tell); err != nil {
			return nil, err
		}
	}
	var files []File
	for _, t := range targets {
		f, err := m.store.add(t.name, filepath.Join(w.dir, t.name))
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}
