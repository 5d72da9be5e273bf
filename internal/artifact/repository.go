package artifact

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/types"
	oci "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/content"
	"oras.land/oras-go/v2/registry"
	"oras.land/oras-go/v2/registry/remote"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/retry"

	"quorate.dev/quorate/internal/util/limits"
)

// repository reads from one repository of a registry, anonymously. Everything that is fetched by digest is verified against it.
type repository struct {
	ctx context.Context // images are read lazily, by methods that take no context
	at  *remote.Repository

	upstream *Upstream
	blobs    string // the URL of a blob, without its digest
	dir      string // where layers are downloaded to
	tell     telling
}

func (u *Upstream) registry(ctx context.Context, url string) repository {
	scheme, rest, _ := strings.Cut(url, "://")
	host, name, _ := strings.Cut(rest, "/")
	at := &remote.Repository{Reference: registry.Reference{Registry: host, Repository: name}, PlainHTTP: scheme == "http",
		Client: &auth.Client{Client: &http.Client{Transport: retry.NewTransport(u.client.Transport)}, Cache: auth.NewCache()}}
	return repository{ctx: ctx, at: at, upstream: u, blobs: scheme + "://" + at.Reference.Host() + "/v2/" + name + "/blobs/"}
}

// manifest fetches the manifest or index for a tag or digest.
func (r repository) manifest(ref string) ([]byte, oci.Descriptor, error) {
	ctx, cancel := limits.With(r.ctx, limits.Stall)
	defer cancel()
	d, text, err := oras.FetchBytes(ctx, r.at, ref, oras.DefaultFetchBytesOptions)
	return text, d, err
}

// image fetches an image by digest. For an index, it selects the image for arch.
func (r repository) image(sum, arch string) (v1.Image, error) {
	text, d, err := r.manifest(sum)
	if err != nil {
		return nil, err
	}
	img := pulled{repository: r, text: text, kind: types.MediaType(d.MediaType)}
	if err := json.Unmarshal(text, &img.says); err != nil {
		return nil, fmt.Errorf("read its manifest: %w", err)
	}
	if !img.kind.IsIndex() {
		return partial.CompressedToImage(img)
	}
	for _, m := range img.says.Manifests {
		if p := cmp.Or(m.Platform, &oci.Platform{OS: "linux", Architecture: "amd64"}); p.OS == "linux" && p.Architecture == arch {
			if err := m.Digest.Validate(); err != nil { // otherwise it would be treated as a tag
				return nil, err
			}
			return r.image(m.Digest.String(), arch)
		}
	}
	return nil, fmt.Errorf("it has no image for linux/%s", arch)
}

// pulled is an image whose layers are still in the registry.
type pulled struct {
	repository
	text []byte
	kind types.MediaType
	says struct {
		Config            oci.Descriptor
		Layers, Manifests []oci.Descriptor
	}
}

func (p pulled) MediaType() (types.MediaType, error) { return p.kind, nil }
func (p pulled) RawManifest() ([]byte, error)        { return p.text, nil }
func (p pulled) RawConfigFile() ([]byte, error) {
	ctx, cancel := limits.With(p.ctx, limits.Stall)
	defer cancel()
	return content.FetchAll(ctx, p.at.Blobs(), p.says.Config)
}

func (p pulled) LayerByDigest(h v1.Hash) (partial.CompressedLayer, error) {
	for _, l := range p.says.Layers {
		if l.Digest.String() == h.String() {
			return pulledLayer{p.repository, l}, nil
		}
	}
	return nil, fmt.Errorf("the image has no layer %s", h)
}

type pulledLayer struct {
	repository
	is oci.Descriptor
}

func (l pulledLayer) Digest() (v1.Hash, error) { return v1.NewHash(l.is.Digest.String()) }
func (l pulledLayer) Size() (int64, error)     { return l.is.Size, nil }
func (l pulledLayer) MediaType() (types.MediaType, error) {
	return types.MediaType(l.is.MediaType), nil
}

// Compressed downloads and verifies the whole layer, and then opens it.
func (l pulledLayer) Compressed() (io.ReadCloser, error) {
	sum, err := l.Digest()
	if err != nil {
		return nil, err
	}
	ctx, part := auth.AppendRepositoryScope(l.ctx, l.at.Reference, auth.ActionPull), filepath.Join(l.dir, sum.Hex+".part")
	tell := func(what, text string, n, _ int) { l.tell(what, text, n, int(l.is.Size)) }
	if err := l.upstream.download(ctx, l.at.Client, l.blobs+sum.String(), sum.Hex, part, tell); err != nil {
		return nil, err
	}
	return os.Open(part)
}
