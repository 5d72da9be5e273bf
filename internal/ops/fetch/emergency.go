package fetch

import (
	"context"
	"slices"
	"sync"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// EtcdTools adds to the result of Names what a restore or a recovery needs on an adopted cluster's existing hosts.
func (f Fetcher) EtcdTools(ctx context.Context, a goal.Artifacts) (goal.Artifacts, error) {
	if f.stored(a) {
		return f.All(ctx)
	}
	names := goal.EtcdBinaries
	if f.ForRestore {
		names = []string{"etcdutl"}
	}
	for _, arch := range f.File.Spec.CPUArchs() {
		built := a.For(arch)
		if f.File.Spec.Origins().Cloned(model.Etcd) { // it has its own binaries
			built.FallbackEtcdutl = f.fallbackEtcdutl(ctx, a.Versions, arch)
			continue
		}
		files, err := f.Binaries(ctx, a.Versions, arch, names)
		if err != nil {
			return a, err
		}
		fill(built, files...)
	}
	return a, nil
}

// timer adds the maintenance timer's binary to the result of Names.
func (f Fetcher) timer(ctx context.Context, a goal.Artifacts) (goal.Artifacts, error) {
	if !slices.Contains(goal.OwnBinaries(f.File), artifact.AgentBinary) { // the timer is being removed
		return a, nil
	}
	store, err := artifact.OpenStore("")
	if err != nil {
		return a, err
	}
	for _, arch := range f.File.Spec.CPUArchs() {
		report, done := f.Progress(a.Versions, 1)
		own, err := artifact.Own(ctx, store, artifact.AgentBinary, arch, report)
		if done(); err != nil {
			return a, err
		}
		fill(a.For(arch), own)
	}
	return a, nil
}

// fill replaces the names of binaries with their files. Earlier goals share the list, so it is copied.
func fill(b *goal.Built, files ...artifact.File) {
	b.Binaries = slices.Clone(b.Binaries)
	for _, file := range files {
		if i := slices.IndexFunc(b.Binaries, func(f artifact.File) bool { return f.Name == file.Name }); i >= 0 {
			b.Binaries[i] = file
		}
	}
}

func (f Fetcher) fallbackEtcdutl(ctx context.Context, v artifact.Versions, arch string) func(etcd string) ([]artifact.File, error) {
	var mu sync.Mutex
	fetches := map[string]func() ([]artifact.File, error){}

	return func(etcd string) ([]artifact.File, error) {
		mu.Lock()
		defer mu.Unlock()
		v.Etcd = release.Etcdutl(etcd)
		if fetches[v.Etcd] == nil {
			fetches[v.Etcd] = sync.OnceValues(func() ([]artifact.File, error) { return f.Binaries(ctx, v, arch, []string{"etcdutl"}) })
		}
		return fetches[v.Etcd]()
	}
}

// Binaries fetches single binaries into the store.
func (f Fetcher) Binaries(ctx context.Context, v artifact.Versions, arch string, names []string) ([]artifact.File, error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return nil, err
	}
	src, err := f.Source(f.File.Spec.Artifacts.Source, store)
	if err != nil {
		return nil, err
	}
	report, done := f.Progress(v, artifact.Parts(names))
	defer done()
	return src.Fetch(ctx, v, arch, names, report)
}
