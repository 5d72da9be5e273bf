package fetch

import (
	"context"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

// Fetcher gets the artifacts of a cluster file.
type Fetcher struct {
	File       *spec.Cluster
	Dir        string // the file's directory, which may hold a bundle; "" if the file is not on disk
	ForRestore bool   // a snapshot is restored, so new hosts may need more binaries
	// Progress is called before a number of parts are fetched. report receives their events until done is called.
	Progress func(v artifact.Versions, parts int) (report func(artifact.Event), done func())
}

// InputError is an invalid option, cluster file, or file that it refers to.
type InputError struct{ error }

// Unwrap returns the cause.
func (e InputError) Unwrap() error { return e.error }

// Source returns the source of a cluster file's artifacts.
func (f Fetcher) Source(kind string, store *artifact.Store) (artifact.Source, error) {
	of := f.File.Spec.Artifacts
	src, err := artifact.NewSource(kind, store, artifact.Trust{BaseURLs: of.BaseURLs, Checksums: of.Checksums}, f.Dir)
	if err != nil {
		return nil, InputError{err}
	}
	return src, nil
}

// All fetches everything that the file's versions need into the store.
func (f Fetcher) All(ctx context.Context) (goal.Artifacts, error) {
	var a goal.Artifacts
	if err := secrets(f.File, &a); err != nil {
		return a, err
	}
	store, err := artifact.OpenStore("")
	if err != nil {
		return a, err
	}
	of := f.File.Spec.Artifacts
	if a.Versions, err = goal.VersionsOf(f.File); err != nil {
		return a, InputError{err}
	}
	src, err := f.Source(of.Source, store)
	if err != nil {
		return a, err
	}
	if err = readBuckets(f.File, &a); err != nil {
		return a, err
	}
	if err := f.ownFiles(ctx, &a); err != nil {
		return a, err
	}
	for _, arch := range f.File.Spec.CPUArchs() {
		n := f.Needed(arch)
		report, done := f.Progress(a.Versions, artifact.Parts(n.Binaries, n.Set))
		b := builder{ctx, store, src, a.Versions, arch, a.For(arch), report}
		b.FallbackEtcdutl = f.fallbackEtcdutl(ctx, a.Versions, arch)
		if err = b.build(f.File, n, goal.OwnBinaries(f.File)); err == nil {
			b.PluginImages, err = f.pluginSet(ctx, a, arch, report)
		}
		if done(); err != nil {
			return a, err
		}
	}
	return a, nil
}

// Needed returns what the command may copy to the hosts of an architecture.
func (f Fetcher) Needed(arch string) artifact.Needed {
	n := goal.Needed(f.File, arch)
	if f.ForRestore {
		n = goal.NeededToRestore(f.File, arch)
	}
	if v, err := goal.VersionsOf(f.File); err == nil && !goal.BringsDNS(f.File, v) && !f.hasImages(v, n, arch) {
		n.Images = lists.Without(n.Images, []string{"coredns"})
	}
	return n
}

// hasImages reports whether the store has a whole image set. A smaller set would be another download.
func (f Fetcher) hasImages(v artifact.Versions, n artifact.Needed, arch string) bool {
	store, err := artifact.OpenStore("")
	if err != nil {
		return false
	}
	missing, err := store.For(f.File.Spec.Artifacts.Source).Missing(v, arch, artifact.Needed{Set: n.Set, Images: n.Images})
	return err == nil && len(missing) == 0
}

// FromSource fetches binaries and image sets from a source.
func FromSource(ctx context.Context, src artifact.Source, v artifact.Versions, arch string, binaries []string, sets []artifact.Needed,
	progress func(artifact.Event)) ([]artifact.File, error) {
	files, err := src.Fetch(ctx, v, arch, binaries, progress)
	if err != nil {
		return nil, err
	}
	for _, n := range sets {
		if n.Set == "" {
			continue
		}
		set, err := src.Images(ctx, v, arch, n.Set, n.Images, progress)
		if err != nil {
			return nil, err
		}
		files = append(files, set)
	}
	return files, nil
}
