package agent

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/util/lists"
)

// sendTime is how long one run works on the copy of a snapshot in S3.
const sendTime = 10 * time.Minute

// slowCopy is the state of the copies once one has not fitted into sendTime. From then on they are uploaded in parts, which needs more
// permissions in a bucket that is encrypted with KMS.
type slowCopy struct {
	InParts bool         `json:"inParts"`
	URL     string       `json:"url,omitempty"` // of the unfinished copy
	Upload  s3.Multipart `json:"upload,omitzero"`
}

func (r *round) copyURL(s Snapshot) string {
	return strings.TrimSuffix(r.Keep.Snapshots.S3.URL, "/") + "/" + filepath.Base(s.Path)
}

// nextCopy returns the snapshot whose copy is unfinished, or else the newest.
func (r *round) nextCopy(newestFirst []Snapshot) Snapshot {
	isUnfinished := func(s Snapshot) bool {
		return r.copyURL(s) == r.uploads.Copy.URL && len(r.uploads.Copy.Upload.ETags) > 0
	}
	if s, found := lists.Find(newestFirst, isUnfinished); found && r.now.Sub(s.At) < resumeTime {
		return s
	}
	return newestFirst[0]
}

// send uploads a snapshot to S3, unless that is already done. Every run retries it until it succeeds.
func (r *round) send(ctx context.Context, s Snapshot) error {
	url := r.copyURL(s)
	if r.report.Sent.Path == url {
		return nil
	}
	config, err := bucket(r.Keep.Snapshots.S3)
	if err != nil {
		return err
	}
	config.URL = url

	ctx, cancel := context.WithTimeout(ctx, sendTime)
	defer cancel()
	if err := r.put(ctx, config, s.Path); errors.Is(ctx.Err(), context.DeadlineExceeded) && err != nil {
		return fmt.Errorf("it takes more than %s, so the next runs upload it in parts: %w", sendTime, err)
	} else if err != nil {
		return err
	}

	r.report.Sent = Snapshot{url, s.At}
	r.did("uploaded a snapshot to %s", url)
	return nil
}

func (r *round) put(ctx context.Context, config s3.Config, file string) error {
	state := &r.uploads.Copy
	save := func() error { return writeJSON(r.at.Own.Keep.Uploads, r.uploads) }

	if !state.InParts {
		err := s3.Put(ctx, config, file)
		if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			state.InParts = true
			return errors.Join(err, save())
		}
		return err
	}

	if state.URL != config.URL {
		*state = slowCopy{InParts: true, URL: config.URL}
	}
	err := s3.PutInParts(ctx, config, file, &state.Upload, save)
	switch _, isRefused := errors.AsType[*s3.StatusError](err); {
	case err == nil:
		*state = slowCopy{InParts: true}
	case isRefused && len(state.Upload.ETags) == 0: // the link may have been slow only once
		*state = slowCopy{}
	}
	return errors.Join(err, save())
}
