package artifact

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/wait"
)

var sumForm = regexp.MustCompile(`^[0-9a-fA-F]{64}$`)

type mismatchError struct{ error }

// IsMismatch reports whether a fetch failed because a download, a file in a bundle or a Go module did not match its checksum.
func IsMismatch(err error) bool {
	return errors.As(err, new(mismatchError)) || err != nil && strings.Contains(err.Error(), "checksum mismatch") // from the go command
}

// checksum reads a published checksum file and returns the digest of name.
func (u *Upstream) checksum(ctx context.Context, url, name string) (string, error) {
	var text []byte
	var last error
	for range attempts {
		if last != nil {
			if !wait.Sleep(ctx, u.pause) {
				return "", fmt.Errorf("%s: %w", url, ctx.Err())
			}
		}
		text, last = u.small(ctx, url)
		if last == nil || errors.As(last, new(gone)) || ctx.Err() != nil {
			break
		}
	}
	if last != nil {
		return "", fmt.Errorf("read the published checksum: %w", last)
	}
	sum, ok := findSum(string(text), name)
	if !ok {
		return "", fmt.Errorf("%s contains no SHA-256 for %s", url, name)
	}
	return sum, nil
}

// digestAt returns the SHA-256 of the project's own copy of a file. That trusts the same server as a checksum file beside it would.
func (u *Upstream) digestAt(ctx context.Context, url string) (string, error) {
	f, err := os.CreateTemp("", "quorate-download-")
	if err != nil {
		return "", err
	}
	f.Close()
	defer os.Remove(f.Name())
	if _, err := attempt(ctx, u.client, url, f.Name(), teller("", nil)); err != nil {
		return "", err
	}
	sum, _, err := localfile.Digest(f.Name())
	return sum, err
}

func (u *Upstream) small(ctx context.Context, url string) ([]byte, error) {
	ctx, cancel := limits.With(ctx, limits.Stall)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, gone{url, err.Error()}
	}
	resp, err := u.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	switch {
	case resp.StatusCode >= 500 || resp.StatusCode == http.StatusTooManyRequests:
		return nil, fmt.Errorf("%s: the server returned %s", url, resp.Status)
	case resp.StatusCode != http.StatusOK:
		return nil, gone{url, resp.Status}
	}
	return localfile.ReadStream(ctx, url, resp.Body, 8<<20)
}

// findSum finds the digest of name in a checksum file, which has either lines of "digest name" or just one digest.
func findSum(text, name string) (string, bool) {
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) == 0 || !sumForm.MatchString(f[0]) {
			continue
		}
		if len(f) == 1 && len(strings.Fields(text)) == 1 || len(f) == 2 && path.Base(strings.TrimPrefix(f[1], "*")) == name {
			return strings.ToLower(f[0]), true
		}
	}
	return "", false
}
