package artifact

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"quorate.dev/quorate/internal/util/lists"
)

// partSource is the source of an archive whose images were copied from a stored set. Only that set records how they were built.
const partSource = "part"

// Part returns a set with only the named images of whole, for hosts that run no others.
func (s *Store) Part(ctx context.Context, whole File, v Versions, arch, set string, names []string) (File, error) {
	imgs, err := imagesOf(names)
	if err != nil {
		return File{}, err
	}
	return s.part(ctx, whole, v, imageKey(partSource, set, arch, v, fmt.Append(nil, whole.SHA256, names)), set, imgs)
}

// Single returns a set with one image of whole, which a runtime imports under the name ref.
func (s *Store) Single(ctx context.Context, whole File, v Versions, arch, name, ref string) (File, error) {
	img, err := imageOf(name)
	if err != nil {
		return File{}, err
	}
	img.ref = func(Versions) string { return ref }
	set := "only-" + name
	return s.part(ctx, whole, v, imageKey(partSource, set, arch, v, fmt.Append(nil, whole.SHA256, ref)), set, []image{img})
}

// Subset returns a set with those images of whole that refs names, and their names. That is whole itself if refs names all of
// them, and no file if it names none.
func (s *Store) Subset(ctx context.Context, whole File, v Versions, arch string, refs []string) (File, []string, error) {
	f, err := os.Open(whole.Path)
	if err != nil {
		return File{}, nil, err
	}
	defer f.Close()
	_, all, err := indexTar(f)
	if err != nil {
		return File{}, nil, err
	}
	found := lists.Where(lists.Map(all, imageName), func(ref string) bool { return slices.Contains(refs, ref) })
	switch len(found) {
	case 0:
		return File{}, nil, nil
	case len(all):
		return whole, found, nil
	}
	const set = "missing"
	imgs := lists.Map(found, func(ref string) image { return image{ref: func(Versions) string { return ref }} })
	part, err := s.imageSet(ctx, imageKey(partSource, set, arch, v, fmt.Append(nil, whole.SHA256, found)), set, imgs, v, nil,
		func(img image, _ string) (v1.Image, error) { return imageIn(f, img.ref(v)) })
	return part, found, err
}

func (s *Store) part(ctx context.Context, whole File, v Versions, key Key, set string, imgs []image) (File, error) {
	f, err := os.Open(whole.Path)
	if err != nil {
		return File{}, err
	}
	defer f.Close()
	return s.imageSet(ctx, key, set, imgs, v, nil, func(img image, _ string) (v1.Image, error) {
		official, err := ImageRef(v, img.name)
		if err != nil {
			return nil, err
		}
		return imageIn(f, official)
	})
}

// tarred is an image in a tar that writeLayout wrote.
type tarred struct {
	files map[string]*io.SectionReader
	v1.Descriptor
}

// indexTar finds the files of a tar that writeLayout wrote, and lists its images.
func indexTar(f *os.File) (tarred, []v1.Descriptor, error) {
	t, all := tarred{files: map[string]*io.SectionReader{}}, io.NewSectionReader(f, 0, math.MaxInt64)
	for r := tar.NewReader(all); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return t, nil, fmt.Errorf("read %s: %w", f.Name(), err)
		}
		at, _ := all.Seek(0, io.SeekCurrent)
		t.files[h.Name] = io.NewSectionReader(f, at, h.Size)
	}
	index, err := v1.ParseIndexManifest(t.open("index.json"))
	if err != nil {
		return t, nil, fmt.Errorf("read %s: %w", f.Name(), err)
	}
	return t, index.Manifests, nil
}

func imageName(d v1.Descriptor) string { return d.Annotations["io.containerd.image.name"] }

func imageIn(f *os.File, ref string) (v1.Image, error) {
	t, images, err := indexTar(f)
	if err != nil {
		return nil, err
	}
	for _, t.Descriptor = range images {
		if imageName(t.Descriptor) == ref {
			return partial.CompressedToImage(t)
		}
	}
	return nil, fmt.Errorf("%s has no image %s", f.Name(), ref)
}

// open returns a reader for the named file. It is empty if there is no such file.
func (t tarred) open(name string) *io.SectionReader {
	if r := t.files[name]; r != nil {
		return io.NewSectionReader(r, 0, r.Size())
	}
	return io.NewSectionReader(nil, 0, 0)
}

func (t tarred) MediaType() (types.MediaType, error) { return t.Descriptor.MediaType, nil }
func (t tarred) Manifest() (*v1.Manifest, error)     { return partial.Manifest(t) }
func (t tarred) RawManifest() ([]byte, error)        { return io.ReadAll(t.open(blobName(t.Digest))) }

func (t tarred) RawConfigFile() ([]byte, error) {
	m, err := t.Manifest()
	if err != nil {
		return nil, err
	}
	return io.ReadAll(t.open(blobName(m.Config.Digest)))
}

func (t tarred) LayerByDigest(h v1.Hash) (partial.CompressedLayer, error) {
	d, err := partial.BlobDescriptor(t, h)
	if err != nil {
		return nil, err
	}
	return tarredLayer{tarred{t.files, *d}}, nil
}

type tarredLayer struct{ tarred }

func (l tarredLayer) Digest() (v1.Hash, error) { return l.Descriptor.Digest, nil }
func (l tarredLayer) Size() (int64, error)     { return l.Descriptor.Size, nil }
func (l tarredLayer) Compressed() (io.ReadCloser, error) {
	return io.NopCloser(l.open(blobName(l.Descriptor.Digest))), nil
}
