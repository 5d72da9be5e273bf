package cli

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
func (t *target) pluginSource(file *spec.Cluster) (*artifact.Auto, error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return nil, err
	}
	src, err := t.sourceOf(file, "auto", store)
	auto, _ := src.(*artifact.Auto)
	return auto, err
}

// plugin adds the manifest of the file's network plugin to the artifacts, and returns the manifest file as it was published.
func (t *target) plugin(ctx context.Context, file *spec.Cluster, a *goal.Artifacts) (f artifact.File, err error) {
	n := file.Spec.Network
	if !n.HasPlugin() {
		return f, nil
	}
	src, err := t.pluginSource(file)
	if err != nil {
		return f, err
	}
	if f, err = src.PluginManifest(ctx, a.Versions, file.Spec.CPUArchs()[0], release.PluginAddress(n.CNI)); err != nil {
		return f, err
	}
	text, err := os.ReadFile(f.Path)
	if err != nil {
		return f, err
	}
	if a.Manifest, a.PluginImages, err = addon.Plugin(text, n.PodCIDR, file.Spec.ImageRepository); err != nil {
		return f, usageError{fmt.Errorf("spec.network.cni: %s: %w; edit a copy of %s and specify its path instead", n.CNI, err, f.Path)}
	}
	return f, nil
}

// pluginImages returns the plugin's images that quorate copies to hosts of an architecture.
func pluginImages(file *spec.Cluster, a goal.Artifacts, arch string) []string {
	if goal.Needed(file, arch).Set == "" {
		return nil
	}
	return a.PluginImages
}

// pluginSet fetches the images that pluginImages lists.
func (t *target) pluginSet(ctx context.Context, file *spec.Cluster, a goal.Artifacts, arch string,
	progress func(artifact.Event)) (artifact.File, error) {
	src, err := t.pluginSource(file)
	if refs := pluginImages(file, a, arch); err == nil && len(refs) > 0 {
		return src.PluginImages(ctx, a.Versions, arch, refs, progress)
	}
	return artifact.File{}, err
}

// pluginFiles returns the plugin's manifest and images, for a bundle.
func (t *target) pluginFiles(ctx context.Context, file *spec.Cluster, v artifact.Versions, archs []string) ([]artifact.File, error) {
	a := goal.Artifacts{Versions: v}
	f, err := t.plugin(ctx, file, &a)
	files := []artifact.File{f}
	for i := 0; i < len(archs) && err == nil; i++ {
		f, err = t.pluginSet(ctx, file, a, archs[i], nil)
		files = append(files, f)
	}
	return slices.DeleteFunc(files, func(f artifact.File) bool { return f.Name == "" }), err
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
