package fetch

import (
	"context"
	"errors"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// Minimal provides only the versions and secrets, for commands that observe but do not plan.
func Minimal(file *spec.Cluster) (goal.Artifacts, error) {
	v, err := goal.VersionsOf(file)
	if err != nil {
		return goal.Artifacts{}, InputError{err}
	}
	a := goal.Artifacts{Versions: v}
	return a, secrets(file, &a)
}

// Names provides only the names and versions of binaries and images, which is all that a plan needs. It calls unavailable for anything
// that it cannot identify, and fails if that returns an error. It calls unbuilt for each of quorate's own binaries that All would first
// build from a source tree.
func (f Fetcher) Names(ctx context.Context, unavailable func(what string, err error) error,
	unbuilt func(binary artifact.File, tree string)) (goal.Artifacts, error) {
	a, err := Minimal(f.File)
	if err != nil {
		return a, err
	}
	if err = readBuckets(f.File, &a); err != nil && unavailable("the maintenance timer", err) != nil {
		return a, err
	}
	for _, arch := range f.File.Spec.CPUArchs() {
		built := a.For(arch)
		for _, name := range artifact.Flavour(f.File.Spec.Kubernetes.Flavour, false).Binaries {
			built.Binaries = append(built.Binaries, artifact.File{Name: name})
		}
		for _, name := range goal.OwnBinaries(f.File) {
			store, err := artifact.OpenStore("")
			if err != nil {
				return a, err
			}
			own, tree, err := artifact.OwnName(store, name, arch)
			if err != nil {
				own, err = artifact.File{Name: name}, unavailable(name, err)
			}
			if err != nil {
				return a, err
			}
			built.Binaries = append(built.Binaries, own)
			if tree != "" {
				unbuilt(own, tree)
			}
		}
	}
	if err = f.ownFiles(ctx, &a); err != nil && !errors.As(err, new(InputError)) {
		err = unavailable("the network plugin", err)
	}
	return f.WithProxyModes(ctx, a), err
}
