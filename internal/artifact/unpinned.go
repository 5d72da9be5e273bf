package artifact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"oras.land/oras-go/v2/errdef"
)

// UnpinnedError means that a file or image must not be downloaded: its checksum is not pinned, and either the mirror uses plain HTTP or
// the project could not be queried for it.
type UnpinnedError struct {
	Address string // its key in artifacts.checksums
	From    string // the URL on the plain HTTP mirror, if that is the reason
	Err     error  // otherwise, why the project could not be queried
}

func (e UnpinnedError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("%s is downloaded over plain HTTP, so it can be tampered with in transit, and artifacts.checksums[%q] is not set",
			e.From,
			e.Address)
	}
	return fmt.Sprintf("artifacts.checksums[%q] is not set, a mirror cannot vouch for itself, and the upstream project could not be "+
		"queried: %v",
		e.Address, e.Err)
}

func (e UnpinnedError) Unwrap() error { return e.Err }

// Checksums queries the upstream projects for the SHA-256 of everything that a cluster of these versions downloads, keyed as in
// Trust.Checksums.
func (u *Upstream) Checksums(ctx context.Context, v Versions, arch string, of Needed) (map[string]string, error) {
	out := map[string]string{}
	for _, program := range of.Binaries {
		r, ok := releaseOf(componentOf(program))
		if !ok {
			continue // quorate's own
		}
		address, sums := r.at(strings.TrimPrefix(v.providing(program).Get(r.component), "v"), arch, program)
		if out[address] != "" {
			continue
		}
		sum, err := u.published(ctx, address, sums)
		if err != nil {
			return nil, err
		}
		out[address] = sum
	}
	for _, image := range of.Images {
		ref, err := ImageRef(v, image)
		if err != nil {
			return nil, err
		}
		if out[ref], err = u.publishedImage(ctx, ref); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// published returns the SHA-256 that the project publishes over HTTPS for the file at address.
func (u *Upstream) published(ctx context.Context, address, sums string) (string, error) {
	host, rest, _ := strings.Cut(address, "/")
	if sums == "/"+rest {
		return u.digestAt(ctx, u.origins[host]+sums)
	}
	return u.checksum(ctx, u.origins[host]+sums, path.Base(rest))
}

// publishedImage is like published for an image's manifest or index.
func (u *Upstream) publishedImage(ctx context.Context, ref string) (string, error) {
	host, rest, _ := strings.Cut(ref, "/")
	rest, tag, _ := strings.Cut(rest, ":")
	from := u.registry(ctx, cmp.Or(u.origins[host], "https://"+host)+"/"+rest)
	_, d, err := from.manifest(tag)
	// kubeadm's name for etcd's image, 3.6.8-0, is added by hand after each release, and may be missing.
	if version, ok := strings.CutSuffix(tag, "-0"); ok && rest == "etcd" && errors.Is(err, errdef.ErrNotFound) {
		_, d, err = from.manifest("v" + version)
	}
	if err != nil {
		return "", fmt.Errorf("find the digest of %s: %w; check the version", ref, err)
	}
	return d.Digest.Encoded(), nil
}
