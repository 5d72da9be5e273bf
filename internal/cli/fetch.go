package cli

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// sourceOf returns the source of a cluster file's artifacts.
func (t *target) sourceOf(file *spec.Cluster, kind string, store *artifact.Store) (artifact.Source, error) {
	of := file.Spec.Artifacts
	src, err := artifact.NewSource(kind, store, artifact.Trust{BaseURLs: of.BaseURLs, Checksums: of.Checksums}, t.folder())
	if err != nil {
		return nil, usageError{err}
	}
	return src, nil
}

// artifacts fetches everything that the file's versions need into the store.
func artifacts(cmd *cobra.Command, t *target, file *spec.Cluster) (goal.Artifacts, error) {
	ctx, a := cmd.Context(), goal.Artifacts{}
	var err error
	if err := secrets(file, &a); err != nil {
		return a, err
	}
	store, err := artifact.OpenStore("")
	if err != nil {
		return a, err
	}
	of := file.Spec.Artifacts
	if a.Versions, err = goal.VersionsOf(file); err != nil {
		return a, usageError{err}
	}
	src, err := t.sourceOf(file, of.Source, store)
	if err != nil {
		return a, err
	}
	if err = readBuckets(file, &a); err != nil {
		return a, err
	}
	if err := t.ownFiles(ctx, file, &a); err != nil {
		return a, err
	}
	for _, arch := range file.Spec.CPUArchs() {
		n := t.needed(file, arch)
		view := artifactProgress(cmd.ErrOrStderr(), a.Versions, artifact.Parts(n.Binaries, n.Set))
		b := builder{ctx, store, src, a.Versions, arch, a.For(arch), view.on}
		if err = b.build(file, n, goal.OwnBinaries(file)); err == nil {
			b.PluginImages, err = t.pluginSet(ctx, file, a, arch, view.on)
		}
		if view.close(); err != nil {
			return a, err
		}
	}
	return a, nil
}

// builder fetches the artifacts for one CPU architecture.
type builder struct {
	ctx   context.Context
	store *artifact.Store
	src   artifact.Source
	v     artifact.Versions
	arch  string
	*goal.Built
	progress func(artifact.Event)
}

func (b builder) build(file *spec.Cluster, n artifact.Needed, own []string) (err error) {
	if b.Binaries, err = b.src.Fetch(b.ctx, b.v, b.arch, n.Binaries, b.progress); err != nil {
		return err
	}
	for _, name := range own {
		f, err := artifact.Own(b.ctx, b.store, name, b.arch, b.progress)
		if err != nil {
			return err
		}
		b.Binaries = append(b.Binaries, f)
	}
	if n.Set != "" {
		if b.Images, err = b.src.Images(b.ctx, b.v, b.arch, n.Set, n.Images, b.progress); err != nil {
			return err
		}
		b.Subset = func(ctx context.Context, set artifact.File, refs []string) (artifact.File, []string, error) {
			return b.store.Subset(ctx, set, b.v, b.arch, refs)
		}
	}
	if err := b.singleImages(file, n); err != nil {
		return err
	}
	if few := n.WorkerImages(); len(few) < len(n.Images) && len(b.Single) == 0 {
		if b.WorkerImages, err = b.store.Part(b.ctx, b.Images, b.v, b.arch, "worker", few); err != nil {
			return err
		}
	}
	return b.emulators(n)
}

// singleImages splits the image set for a cluster whose nodes get their images individually.
func (b builder) singleImages(file *spec.Cluster, n artifact.Needed) error {
	refs, err := goal.SingleImages(file, b.v, n.Images)
	if len(refs) == 0 {
		return err
	}
	b.Single = map[string]artifact.File{}
	for name, ref := range refs {
		if b.Single[ref], err = b.store.Single(b.ctx, b.Images, b.v, b.arch, name, ref); err != nil {
			return err
		}
	}
	b.OnlyNFTables, err = b.store.OnlyNFTables(b.Images)
	return err
}

// emulators fetches the newer binaries or images for a control plane that emulates an older version.
func (b builder) emulators(n artifact.Needed) (err error) {
	switch first := release.Emulators[0]; {
	case b.v.Ahead == "":
	case slices.Contains(n.Images, first):
		b.AheadImages, err = b.src.Images(b.ctx, b.v.Next(), b.arch, n.Set, n.Images, b.progress)
	case slices.Contains(n.Binaries, first):
		var ahead []artifact.File
		ahead, err = b.src.Fetch(b.ctx, b.v.Next(), b.arch, release.Emulators, b.progress)
		b.Binaries = slices.DeleteFunc(b.Binaries, func(f artifact.File) bool { return slices.Contains(release.Emulators, f.Name) })
		b.Binaries = append(b.Binaries, ahead...)
	}
	return err
}

// folder returns the cluster file's directory, which may hold a bundle, or "" if there is no file on disk.
func (t *target) folder() string {
	if t.file == "-" || t.file == "" {
		return ""
	}
	return filepath.Dir(t.file)
}
