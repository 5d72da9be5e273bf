package artifact

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"time"

	"oras.land/oras-go/v2/registry/remote"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	attempts = 5 // per download
)

// gone is a permanent error, which a retry would not fix.
type gone struct {
	url, status string
}

func (e gone) Error() string {
	return fmt.Sprintf("%s: the server returned %s; check the version, and artifacts.baseURLs if you use a mirror", e.url, e.status)
}

// download saves url to the file part, resuming an earlier attempt or run. That is safe because part is named after the expected digest.
func (u *Upstream) download(ctx context.Context, client remote.Client, url, want, part string, tell telling) error {
	var last error
	for range attempts {
		if last != nil {
			tell("download", "retrying: "+last.Error(), 0, 0)
			if !wait.Sleep(ctx, u.pause) {
				return fmt.Errorf("%s: %w", url, ctx.Err())
			}
		}
		resumed, err := attempt(ctx, client, url, part, tell)
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("%s: %w", url, ctx.Err())
		case errors.As(err, new(gone)):
			return err
		case err != nil:
			last = err
			continue
		}
		got, _, err := localfile.Digest(part)
		if err != nil {
			return err
		}
		if got == want {
			return nil
		}
		if err := os.Remove(part); err != nil {
			return fmt.Errorf("remove a corrupt download: %w", err)
		}
		last = mismatchError{fmt.Errorf("%s: its SHA-256 is %s, but the published one is %s; the file was discarded: "+
			"try again, or contact the server's operator", url,
			got, want)}
		if !resumed {
			return last // a complete download would have the same digest again
		}
	}
	return fmt.Errorf("gave up after %d attempts: %w", attempts, last)
}

// attempt downloads the rest of part. resumed reports whether existing data was reused.
func attempt(ctx context.Context, client remote.Client, url, part string, tell telling) (resumed bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := limits.Stretch(limits.Stall)
	watch := time.AfterFunc(stall, func() { cancel(fmt.Errorf("no data received for %s", stall)) })
	defer watch.Stop()

	f, err := os.OpenFile(part, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return false, fmt.Errorf("open download: %w", err)
	}
	defer f.Close()
	at, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return false, fmt.Errorf("open download: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return false, gone{url, err.Error()}
	}
	if at > 0 {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", at))
	}
	resp, err := client.Do(req)
	if err != nil {
		return false, cut(ctx, url, err)
	}
	defer resp.Body.Close()
	switch {
	case resp.StatusCode == http.StatusPartialContent && at > 0:
		resumed = true
	case resp.StatusCode == http.StatusOK:
		at = 0
		if err := f.Truncate(0); err != nil {
			return false, fmt.Errorf("restart download: %w", err)
		}
	case resp.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return true, nil // already complete; the caller verifies the digest
	case resp.StatusCode >= 500 || resp.StatusCode == http.StatusTooManyRequests:
		return false, fmt.Errorf("%s: the server returned %s", url, resp.Status)
	default:
		return false, gone{url, resp.Status}
	}
	if _, err := f.Seek(at, io.SeekStart); err != nil {
		return resumed, fmt.Errorf("resume download: %w", err)
	}
	return resumed, save(ctx, f, at, resp, url, func(at, total int64) {
		watch.Reset(stall)
		tell("download", path.Base(url), int(at), int(total))
	})
}

// save appends a response body to a file that has at bytes. It calls grown with a total of 0 if the size is unknown.
func save(ctx context.Context, f *os.File, at int64, resp *http.Response, url string, grown func(at, total int64)) error {
	total := int64(0)
	if resp.ContentLength > 0 {
		total = at + resp.ContentLength
	}
	buf := make([]byte, 256<<10)
	for {
		n, err := resp.Body.Read(buf)
		if n > 0 {
			if _, err := f.Write(buf[:n]); err != nil {
				return fmt.Errorf("write download: %w", err)
			}
			at += int64(n)
			grown(at, total)
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return cut(ctx, url, err)
		}
	}
}

// cut wraps the error of an interrupted transfer, preferring the context's cause.
func cut(ctx context.Context, url string, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	return fmt.Errorf("%s: %w", url, err)
}
