package fetch

import (
	"cmp"
	"context"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// WithProxyModes adds the modes of the kube-proxy images that All would provide, as far as they are known without fetching anything.
// Errors are left to All, because a plan that copies nothing needs no store.
func (f Fetcher) WithProxyModes(ctx context.Context, a goal.Artifacts) goal.Artifacts {
	if f.File.Spec.Network.ProxyMode == "nftables" { // every image supports it
		return a
	}
	store, err := artifact.OpenStore("")
	if err != nil {
		return a
	}
	src, err := f.Source(f.File.Spec.Artifacts.Source, store)
	if err != nil {
		return a
	}
	for _, arch := range f.File.Spec.CPUArchs() {
		a.For(arch).ProxyModes, _ = artifact.ExpectedProxyModes(ctx, src, a.Versions, arch, f.Needed(arch))
	}
	return a
}

// UnusableProxyImage describes the file's kube-proxy image if it is known not to support the file's proxy mode.
func (f Fetcher) UnusableProxyImage(ctx context.Context) model.UnusableImage {
	v, err := goal.VersionsOf(f.File)
	if err != nil {
		return model.UnusableImage{}
	}
	name, _ := goal.ImageRef(f.File, v, "kube-proxy") // it fails only for an unknown image
	a, mode := f.WithProxyModes(ctx, goal.Artifacts{Versions: v}), f.File.Spec.Network.ProxyMode
	return cmp.Or(a.AMD64.UnusableProxyImage(name, mode), a.ARM64.UnusableProxyImage(name, mode))
}
