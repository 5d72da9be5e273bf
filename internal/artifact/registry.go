package artifact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"oras.land/oras-go/v2/errdef"
)

// pullFormat begins the recipe of a set of pulled images.
const pullFormat = "1\n"

// Images pulls the named images and packs them as published; their layers are
// checked against the digests of their manifests.
func (u *Upstream) Images(ctx context.Context, v Versions, arch, set string, names []string, progress func(Event)) (File, error) {
	imgs, err := imagesOf(names)
	if err != nil {
		return File{}, err
	}
	recipe := []byte(pullFormat)
	own := map[string][]File{}
	for _, img := range imgs {
		recipe = u.appendImage(recipe, img.ref(v))
		if img.ref(v) != TestImage {
			continue
		}
		if own[img.name], err = u.local.Fetch(ctx, v, arch, img.programs, progress); err != nil {
			return File{}, fmt.Errorf("the test image is not published, so it must be built: %w", err)
		}
		recipe = fmt.Appendf(recipe, "%s\n", own[img.name][0].SHA256)
	}
	key := imageKey("upstream", set, arch, v, recipe)
	tell := teller(key.Component, progress)
	return u.store.imageSet(ctx, key, set, imgs, v, progress, func(img image, dir string) (v1.Image, error) {
		if files := own[img.name]; files != nil {
			return buildImage(img, files, nil, arch, dir)
		}
		got, err := u.pull(ctx, img.ref(v), arch, dir, tell)
		if img.name != "etcd" || !errors.As(err, new(UnpinnedError)) || !errors.Is(err, errdef.ErrNotFound) {
			return got, err
		}
		// Releases of etcd are copied to the registry by hand, so one may be missing.
		tell("checksum", img.ref(v)+" is not published; packing it from the binaries of that release. "+
			"A node that joins without quorate cannot pull it", 0, 0)
		files, err := u.Fetch(ctx, v, arch, img.programs, progress)
		if err != nil {
			return nil, err
		}
		return buildImage(img, files, nil, arch, dir)
	})
}

// appendImage adds an image and its pin to the recipe of a set.
func (u *Upstream) appendImage(recipe []byte, ref string) []byte {
	if pin := u.pin(ref); pin != "" {
		return fmt.Appendf(recipe, "%s\nsha256:%s\n", ref, pin)
	}
	return fmt.Appendf(recipe, "%s\n", ref)
}

// pinnedImages returns a set's tar from the store, or nil unless each image has a pin and was pulled by it.
func (u *Upstream) pinnedImages(v Versions, arch, set, tar string, refs []string, tell telling) (map[string]File, error) {
	recipe := []byte(pullFormat)
	for _, ref := range refs {
		if u.pin(ref) == "" {
			return nil, nil
		}
		recipe = u.appendImage(recipe, ref)
	}
	have, missing, err := u.store.lookup(imageKey("upstream", set, arch, v, recipe), []string{tar}, tell)
	if len(missing) > 0 {
		return nil, err
	}
	return have, err
}

// pull opens an image in its registry or that registry's mirror, by the pinned digest or the one that the upstream registry reports.
// Its layers are downloaded to dir when they are read.
func (u *Upstream) pull(ctx context.Context, ref, arch, dir string, tell telling) (v1.Image, error) {
	digest, err := u.manifest(ctx, ref)
	if err != nil {
		return nil, err
	}
	host, rest, _ := strings.Cut(ref, "/")
	rest, _, _ = strings.Cut(rest, ":")
	from := cmp.Or(u.bases[host], "https://"+host) + "/" + rest
	r := u.registry(ctx, from)
	r.dir, r.tell = dir, tell
	img, err := r.image(digest.String(), arch)
	if err != nil {
		return nil, fmt.Errorf("pull %s@%s: %w; check the version, and artifacts.baseURLs if you use a mirror", from, digest, err)
	}
	return img, nil
}
