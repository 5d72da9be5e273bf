package artifact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// Trust configures where an Upstream downloads from, and which checksums it requires.
type Trust struct {
	// BaseURLs are mirrors, keyed by the host that they replace.
	BaseURLs map[string]string
	// Checksums are SHA-256 digests in hex. A file's key is its upstream URL without https://, and an image manifest's key is the image's
	// name. They take precedence over published checksums.
	Checksums map[string]string
}

// pins are the checksums built into quorate, in the form of Trust.Checksums. They are meant to come from the projects' signed release
// notes. There are none, so anything that the cluster file does not pin is verified against the checksum that its project publishes.
var pins = map[string]string{}

// pin returns the pinned checksum for an address, or "".
func (u *Upstream) pin(address string) string {
	return cmp.Or(u.pins[address], pins[address])
}

// expected returns the required SHA-256 of the file at address: the pinned one, or the one that the project publishes over HTTPS at the
// path sums. It never trusts a mirror's checksum.
func (u *Upstream) expected(ctx context.Context, address, sums string, tell telling) (string, error) {
	if sum := u.pin(address); sum != "" {
		return sum, nil
	}
	host, rest, _ := strings.Cut(address, "/")
	if strings.HasPrefix(u.bases[host], "http://") {
		return "", UnpinnedError{Address: address, From: u.bases[host] + "/" + rest}
	}
	trusted := "checksum"
	if sums == "/"+rest {
		trusted = "file"
	}
	tell("checksum", "not pinned; trusting the "+trusted+" published at "+u.origins[host]+sums, 0, 0)
	sum, err := u.published(ctx, address, sums)
	switch {
	case errors.As(err, new(gone)):
		return "", fmt.Errorf("%w; if the project publishes no checksum, set artifacts.checksums[%q]", err, address)
	case err != nil:
		return "", UnpinnedError{Address: address, Err: err}
	}
	return sum, nil
}

// manifest is like expected for an image. It returns the digest of its manifest or index.
func (u *Upstream) manifest(ctx context.Context, ref string) (v1.Hash, error) {
	host, rest, _ := strings.Cut(ref, "/")
	sum := u.pin(ref)
	if sum == "" && strings.HasPrefix(u.bases[host], "http://") {
		return v1.Hash{}, UnpinnedError{Address: ref, From: u.bases[host] + "/" + rest}
	}
	if sum == "" {
		var err error
		if sum, err = u.publishedImage(ctx, ref); err != nil {
			return v1.Hash{}, UnpinnedError{Address: ref, Err: err}
		}
	}
	return v1.Hash{Algorithm: "sha256", Hex: sum}, nil
}

// secured rejects plain HTTP unless it was configured. A redirect or a registry client's fallback would otherwise downgrade silently.
type secured struct {
	http.RoundTripper
	plain map[string]bool // hosts of http:// mirrors
}

// RoundTrip forwards the request, unless it uses plain HTTP for a host that is not in plain.
func (s secured) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme != "https" && !s.plain[r.URL.Host] {
		return nil, fmt.Errorf("%s://%s: refusing plain HTTP because https:// was requested", r.URL.Scheme, r.URL.Host)
	}
	return s.RoundTripper.RoundTrip(r)
}
