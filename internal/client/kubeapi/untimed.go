package kubeapi

import (
	"context"
	"io"
	"net/http"
	"time"

	"quorate.dev/quorate/internal/util/limits"
)

// maxGap is the longest wait for the next part of a response that still counts as receiving it.
const maxGap = 2 * time.Second

// untimedBodies keeps the time in which a response is arriving from counting against limits, so that a long list can cross a slow link.
type untimedBodies struct{ http.RoundTripper }

func (u untimedBodies) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := u.RoundTripper.RoundTrip(req)
	query := req.URL.Query()
	if isEndless := query.Has("watch") || query.Has("follow"); err == nil && !isEndless {
		resp.Body = untimedBody{resp.Body, req.Context()}
	}
	return resp, err
}

type untimedBody struct {
	io.ReadCloser
	ctx context.Context
}

func (b untimedBody) Read(p []byte) (int, error) {
	begun := limits.Now()
	n, err := b.ReadCloser.Read(p)
	if n > 0 {
		limits.Exempt(b.ctx, min(limits.Since(begun), maxGap))
	}
	return n, err
}
