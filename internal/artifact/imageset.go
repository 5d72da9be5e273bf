package artifact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"quorate.dev/quorate/internal/node/host"
)

// imageFormat is part of an image set's key. Increment it when the same binaries would yield a different image.
const imageFormat = 2

// Images builds the binaries of the named images and packs them.
func (m *Modules) Images(ctx context.Context, v Versions, arch, set string, names []string, progress func(Event)) (File, error) {
	return packed(ctx, m.store, m.Fetch, v, arch, set, names, progress)
}

// packed returns a tar of the named images, built from the binaries that fetch provides.
func packed(ctx context.Context, s *Store, fetch func(context.Context, Versions, string, []string, func(Event)) ([]File, error), v Versions,
	arch, set string, names []string, progress func(Event)) (File, error) {
	imgs, err := imagesOf(names)
	if err != nil {
		return File{}, err
	}
	var programs []string
	for _, img := range imgs {
		programs = append(programs, img.programs...)
	}
	files, err := fetch(ctx, v, arch, programs, progress)
	if err != nil {
		return File{}, err
	}
	parts, tools := map[string][]File{}, map[string][]systemFile{}
	recipe := fmt.Appendf(nil, "%d\n", imageFormat)
	next := files
	for _, img := range imgs {
		parts[img.name], next = next[:len(img.programs)], next[len(img.programs):]
		recipe = fmt.Appendf(recipe, "%s %s %q %t", img.ref(v), img.dir, img.user, img.bare)
		for _, f := range parts[img.name] {
			recipe = fmt.Appendf(recipe, " %s:%s", f.Name, f.SHA256)
		}
		if tools[img.name], err = linked(ctx, img, parts[img.name], arch); err != nil {
			return File{}, fmt.Errorf("image %s: %w", img.ref(v), err)
		}
		for _, f := range tools[img.name] {
			recipe = fmt.Appendf(recipe, " %s:%s", f.at, f.sum)
		}
		recipe = append(recipe, '\n')
	}
	key := imageKey("modules", set, arch, v, recipe)
	return s.imageSet(ctx, key, set, imgs, v, progress, func(img image, dir string) (v1.Image, error) {
		return buildImage(img, parts[img.name], tools[img.name], arch, dir)
	})
}

// imageKey returns the index key of an image set.
func imageKey(source, set, arch string, v Versions, recipe []byte) Key {
	return Key{Source: source, Component: "images-" + set, Version: v.Kubernetes, Arch: arch, Recipe: host.Sum(recipe)}
}

// imageSet returns the stored tar for key, or creates it from the images that get returns. get may write files to dir.
func (s *Store) imageSet(ctx context.Context, key Key, set string, imgs []image, v Versions, progress func(Event),
	get func(img image, dir string) (v1.Image, error)) (File, error) {
	name, err := tarName(set)
	if err != nil {
		return File{}, err
	}
	tell := teller(key.Component, progress)
	names := []string{name}
	if have, missing, err := s.lookup(key, names, tell); err != nil || len(missing) == 0 {
		tell("cached", name, 1, 1)
		return have[name], err
	}
	w, err := s.begin(ctx, key.lockName(), func() { tell("wait", "another quorate is building it", 0, 0) })
	if err != nil {
		return File{}, err
	}
	defer w.end()
	if have, missing, err := s.lookup(key, names, tell); err != nil || len(missing) == 0 {
		tell("done", name, 1, 1)
		return have[name], err
	}
	start := time.Now()
	var list []named
	of := origin{format: imageFormat, images: map[string]string{}}
	for i, img := range imgs {
		if err := ctx.Err(); err != nil {
			return File{}, fmt.Errorf("build %s: %w", name, err)
		}
		tell("image", img.ref(v), i, len(imgs))
		got, err := get(img, w.dir)
		if err != nil {
			return File{}, err
		}
		if key.Source == "modules" && len(img.tools) > 0 {
			of.nft = nftVersion(ctx)
			of.tools, _ = localProxyTools()
		}
		digest, err := got.Digest()
		if err != nil {
			return File{}, fmt.Errorf("build %s: digest of %s: %w", name, img.ref(v), err)
		}
		of.images[img.ref(v)] = digest.String()
		list = append(list, named{ref: img.ref(v), img: got})
	}
	path := filepath.Join(w.dir, name)
	if err := writeTar(path, list, key.Arch); err != nil {
		return File{}, fmt.Errorf("build %s: %w", name, err)
	}
	f, err := s.add(name, path)
	if err != nil {
		return File{}, err
	}
	if err := s.record(key, time.Since(start), of, f); err != nil {
		return File{}, err
	}
	tell("done", name, 1, 1)
	return f, nil
}

func writeTar(path string, list []named, arch string) error {
	out, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(writeLayout(out, list, arch), out.Close())
}

// outdated reports whether a set with kube-proxy was built with an older imageFormat, or with fewer tools than this machine has.
func (s *Store) outdated(set File) bool {
	local, _ := localProxyTools()
	have, _ := s.newest([]string{set.Name}, func(e Entry) bool {
		r := e.Files[set.Name]
		return r.SHA256 == set.SHA256 && e.Source == "modules" && (r.Format < imageFormat || local.exceeds(r.ProxyTools))
	})
	return have != nil
}

// fetch is like Source.Fetch, but returns only binaries that are already in the store.
func (s *Store) fetch(_ context.Context, v Versions, arch string, names []string, _ func(Event)) (files []File, _ error) {
	for _, name := range names {
		c := componentOf(name)
		have, err := s.programs(c, strings.TrimPrefix(v.providing(name).Get(c), "v"), arch, []string{name})
		if have == nil {
			return nil, cmp.Or(err, fs.ErrNotExist)
		}
		files = append(files, have[name])
	}
	return files, nil
}
