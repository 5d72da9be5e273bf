package fetch

import (
	"context"
	"fmt"
	"os"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/render/addon"
)

// pluginSource returns the source of the network plugin, regardless of the file's source for binaries.
func (f Fetcher) pluginSource() (*artifact.Auto, error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return nil, err
	}
	src, err := f.Source("auto", store)
	auto, _ := src.(*artifact.Auto)
	return auto, err
}

// plugin adds the manifest of the file's network plugin to the artifacts, and returns the manifest file as it was published.
func (f Fetcher) plugin(ctx context.Context, a *goal.Artifacts) (fetched artifact.File, err error) {
	n := f.File.Spec.Network
	if !n.HasPlugin() {
		return fetched, nil
	}
	src, err := f.pluginSource()
	if err != nil {
		return fetched, err
	}
	if fetched, err = src.PluginManifest(ctx, a.Versions, f.File.Spec.CPUArchs()[0], release.PluginAddress(n.CNI)); err != nil {
		return fetched, err
	}
	text, err := os.ReadFile(fetched.Path)
	if err != nil {
		return fetched, err
	}
	if a.Manifest, a.PluginImages, err = addon.Plugin(text, n.PodCIDR, f.File.Spec.ImageRepository); err != nil {
		return fetched, InputError{fmt.Errorf("spec.network.cni: %s: %w; edit a copy of %s and specify its path instead",
			n.CNI, err, fetched.Path)}
	}
	return fetched, nil
}

// pluginImages returns the plugin's images that quorate copies to hosts of an architecture.
func pluginImages(file *spec.Cluster, a goal.Artifacts, arch string) []string {
	if goal.Needed(file, arch).Set == "" {
		return nil
	}
	return a.PluginImages
}

// pluginSet fetches the images that pluginImages lists.
func (f Fetcher) pluginSet(ctx context.Context, a goal.Artifacts, arch string,
	progress func(artifact.Event)) (artifact.File, error) {
	src, err := f.pluginSource()
	if refs := pluginImages(f.File, a, arch); err == nil && len(refs) > 0 {
		return src.PluginImages(ctx, a.Versions, arch, refs, progress)
	}
	return artifact.File{}, err
}

// pluginFiles returns the plugin's manifest and images, for a bundle.
func (f Fetcher) pluginFiles(ctx context.Context, v artifact.Versions, archs []string) ([]artifact.File, error) {
	a := goal.Artifacts{Versions: v}
	fetched, err := f.plugin(ctx, &a)
	files := []artifact.File{fetched}
	for i := 0; i < len(archs) && err == nil; i++ {
		fetched, err = f.pluginSet(ctx, a, archs[i], nil)
		files = append(files, fetched)
	}
	return slices.DeleteFunc(files, func(fetched artifact.File) bool { return fetched.Name == "" }), err
}

// pluginChecksums returns the checksums of the plugin's manifest, and of the images that quorate downloads.
func pluginChecksums(ctx context.Context, file *spec.Cluster, projects *artifact.Upstream) (map[string]string, error) {
	n := file.Spec.Network
	if !n.HasPlugin() {
		return nil, nil
	}
	return projects.PluginChecksums(ctx, release.PluginAddress(n.CNI), func(manifest []byte) (images []string, err error) {
		if file.Spec.ImageRepository == "" {
			_, images, err = addon.Plugin(manifest, n.PodCIDR, "")
		}
		return images, err
	})
}
