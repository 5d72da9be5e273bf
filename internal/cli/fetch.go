package cli

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/goal"
	"quorate.dev/quorate/internal/release"
	"quorate.dev/quorate/internal/spec"
)

// sourceOf is where a file's artefacts come from.
func (t *target) sourceOf(file *spec.Cluster, kind string, store *artifact.Store) (artifact.Source, error) {
	of := file.Spec.Artifacts
	beside := ""
	if t.file != "-" && t.file != "" {
		beside = filepath.Dir(t.file)
	}
	src, err := artifact.NewSource(kind, store, artifact.Trust{BaseURLs: of.BaseURLs, Checksums: of.Checksums}, beside)
	if err != nil {
		return nil, usageError{err}
	}
	return src, nil
}

// artifacts brings what the file's versions need into the store.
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
	flavour := goal.Needed(file)
	view := artifactProgress(cmd.ErrOrStderr(), a.Versions, artifact.Parts(flavour.Programs, flavour.Set))
	defer view.close()
	progress := view.on
	if a.Programs, err = src.Fetch(ctx, a.Versions, goal.Arch, flavour.Programs, progress); err != nil {
		return a, err
	}
	if a.S3Credentials, err = s3Credentials(file.Spec.Bucket()); err != nil {
		return a, err
	}
	if err := ownPrograms(ctx, store, file, &a, progress); err != nil {
		return a, err
	}
	if flavour.Set != "" {
		if a.Images, err = src.Images(ctx, a.Versions, goal.Arch, flavour.Set, flavour.Images, progress); err != nil {
			return a, err
		}
	}
	if few := flavour.WorkerImages(); len(few) < len(flavour.Images) {
		if a.WorkerImages, err = store.Part(ctx, a.Images, a.Versions, goal.Arch, "worker", few); err != nil {
			return a, err
		}
	}
	if err := emulators(ctx, src, flavour, &a, progress); err != nil {
		return a, err
	}
	return a, ownFiles(file, &a)
}

// emulators brings the programs or images of a control plane that emulates.
func emulators(ctx context.Context, src artifact.Source, n artifact.Needed, a *goal.Artifacts, progress func(artifact.Event)) (err error) {
	switch first := release.Emulators[0]; {
	case a.Versions.Ahead == "":
	case slices.Contains(n.Images, first):
		a.AheadImages, err = src.Images(ctx, a.Versions.Next(), goal.Arch, n.Set, n.Images, progress)
	case slices.Contains(n.Programs, first):
		var ahead []artifact.File
		ahead, err = src.Fetch(ctx, a.Versions.Next(), goal.Arch, release.Emulators, progress)
		a.Programs = slices.DeleteFunc(a.Programs, func(f artifact.File) bool { return slices.Contains(release.Emulators, f.Name) })
		a.Programs = append(a.Programs, ahead...)
	}
	return err
}

// ownPrograms adds those that come with quorate; their digests are a part of the plan.
func ownPrograms(ctx context.Context, store *artifact.Store, file *spec.Cluster, a *goal.Artifacts, progress func(artifact.Event)) error {
	for _, name := range goal.OwnPrograms(file) {
		f, err := artifact.Own(ctx, store, name, progress)
		if err != nil {
			return err
		}
		a.Programs = append(a.Programs, f)
	}
	return nil
}
