package fetch

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/goal"
)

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
	if err == nil && slices.Contains(n.Images, "kube-proxy") {
		b.ProxyModes, err = b.store.ProxyModes(b.Images)
	}
	if err != nil || len(refs) == 0 {
		return err
	}
	b.Single = map[string]artifact.File{}
	for name, ref := range refs {
		if b.Single[ref], err = b.store.Single(b.ctx, b.Images, b.v, b.arch, name, ref); err != nil {
			return err
		}
	}
	return nil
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
