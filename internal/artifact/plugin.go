package artifact

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"quorate.dev/quorate/internal/node/host"
)

// A network plugin consists of a manifest and the images that it names. It is never built: it comes from the store, a bundle or its
// project.

const pluginManifest, pluginSet, pluginTar = "network.yaml", "network", "images-network.tar"

// PluginManifest returns the plugin manifest at an address. A mirror is used only if the manifest is pinned, because projects publish no
// checksum for it.
func (a *Auto) PluginManifest(ctx context.Context, v Versions, arch, address string) (File, error) {
	u, pin := a.upstream, a.upstream.pin(address)
	key := Key{Source: "upstream", Component: "network-plugin", Version: host.Sum([]byte(address))[:8], Arch: "all", Recipe: address}
	have, err := a.bundled(ctx, v, arch, nil, func() (map[string]File, error) {
		return a.store.newest([]string{pluginManifest}, func(e Entry) bool {
			return e.Key == key &&
				(pin == "" || e.Files[pluginManifest].SHA256 == pin)
		})
	})
	if err != nil || have != nil {
		return have[pluginManifest], err
	}
	project, rest, _ := strings.Cut(address, "/")
	from, begun := u.bases[project]+"/"+rest, time.Now()
	if pin == "" {
		from = u.origins[project] + "/" + rest
	}
	text, err := u.small(ctx, from)
	if err != nil {
		return File{}, fmt.Errorf("get the network plugin: %w; check its version, or provide a bundle; a mirror needs artifacts.checksums[%q]",
			err, address)
	} else if sum := host.Sum(text); pin != "" && sum != pin {
		return File{}, fmt.Errorf("%s has the SHA-256 %s, but artifacts.checksums specifies %s", from, sum, pin)
	}
	w, err := a.store.begin(ctx, key.lockName(), func() {})
	if err != nil {
		return File{}, err
	}
	defer w.end()
	at := filepath.Join(w.dir, pluginManifest)
	if err := os.WriteFile(at, text, 0o644); err != nil {
		return File{}, err
	}
	f, err := a.store.add(pluginManifest, at)
	if err != nil {
		return f, err
	}
	return f, a.store.record(key, time.Since(begun), origin{}, f)
}

// PluginChecksums queries a plugin's project for the SHA-256 of its manifest and of the images that imagesOf finds in it.
func (u *Upstream) PluginChecksums(ctx context.Context, address string,
	imagesOf func([]byte) ([]string, error)) (map[string]string, error) {
	project, rest, _ := strings.Cut(address, "/")
	text, err := u.small(ctx, u.origins[project]+"/"+rest)
	if err != nil {
		return nil, err
	}
	refs, err := imagesOf(text)
	sums := map[string]string{address: host.Sum(text)}
	for i := 0; i < len(refs) && err == nil; i++ {
		sums[refs[i]], err = u.publishedImage(ctx, refs[i])
	}
	return sums, err
}

// PluginImages returns a tar of images, each pulled from the registry in its name or from that registry's mirror.
func (a *Auto) PluginImages(ctx context.Context, v Versions, arch string, refs []string, progress func(Event)) (File, error) {
	var imgs []image
	pins := ""
	for _, ref := range refs {
		imgs = append(imgs, image{name: ref, ref: func(Versions) string { return ref }})
		pins += a.upstream.pin(ref)
	}
	key := imageKey("upstream", pluginSet, arch, v, fmt.Append(nil, refs, pins))
	have, err := a.bundled(ctx, v, arch, progress, func() (map[string]File, error) {
		if pins == "" {
			return a.store.images(pluginTar, arch, refs)
		}
		return a.store.newest([]string{pluginTar}, func(e Entry) bool { return e.Recipe == key.Recipe && e.Arch == arch })
	})
	if err != nil || have != nil {
		return have[pluginTar], err
	}
	tell := teller(key.Component, progress)
	return a.store.imageSet(ctx, key, pluginSet, imgs, v, progress, func(img image, dir string) (v1.Image, error) {
		got, err := a.upstream.pull(ctx, img.name, arch, dir, tell)
		if err != nil {
			return nil, fmt.Errorf("get an image of the network plugin: %w; if its registry is unreachable, provide a bundle, or a mirror "+
				"in artifacts.baseURLs with the output of quorate artifacts checksums", err)
		}
		return got, nil
	})
}

// MissingOfPlugin returns refs, or nil if the store has a plugin's set of exactly those images.
func (s *Store) MissingOfPlugin(arch string, refs []string) []string {
	if have, _ := s.images(pluginTar, arch, refs); have != nil {
		return nil
	}
	return refs
}

// ofPlugin reports whether a checksum is for a plugin's manifest or image, which says nothing about where binaries come from.
func ofPlugin(address string) bool {
	from, _, _ := strings.Cut(address, "/")
	return path.Ext(address) == ".yaml" || path.Ext(address) == ".yml" || slices.Contains([]string{"docker.io", "ghcr.io", "quay.io"}, from)
}
