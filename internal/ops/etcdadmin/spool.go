package etcdadmin

import (
	"context"
	"errors"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
)

// While a member streams a snapshot, it cannot reuse the free pages of its database, which therefore grows with every write. So a
// snapshot that would take long to stream is first saved on the member's host.
const (
	// streamTrial is how long a stream runs before its duration is estimated, and maxStream is the longest that is accepted.
	streamTrial = 3 * time.Second
	maxStream   = 15 * time.Second
)

var errSlowLink = errors.New("streaming the snapshot would take too long")

func (g *Guard) canSpool(at model.HostID) bool {
	origin := g.Seen.Goal.Host(at).Origin
	return origin != model.Elsewhere && feature.SnapshotOnHost.HostRefusal(origin, at) == ""
}

// streamUnlessSlow returns errSlowLink if there is an alternative, and the stream is too slow.
func streamUnlessSlow(ctx context.Context, c *etcd.Client, file string, hasAlternative bool) (etcd.Snapshot, error) {
	begun := time.Now()
	stream, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	stream = host.WithProgress(stream, func(done, total int64) {
		host.ReportProgress(ctx, done, total)
		elapsed := time.Since(begun)
		left := time.Duration(float64(elapsed) * float64(total-done) / float64(max(done, 1)))
		if hasAlternative && elapsed >= streamTrial && left > maxStream {
			abort(errSlowLink)
		}
	})

	s, err := c.SaveFile(stream, file)
	if err != nil && errors.Is(context.Cause(stream), errSlowLink) {
		return s, errSlowLink
	}
	return s, err
}

// spool saves a snapshot on the member's host, and downloads it from there. If the host cannot save one, it streams it after all.
func (g *Guard) spool(ctx context.Context, c *etcd.Client, at model.HostID, file string) (etcd.Snapshot, error) {
	g.Say("%s: the link is slow, so the snapshot is saved there first, and deleted after the download", at)
	there, remove, err := etcd.SaveTemporary(ctx, g.Hosts[at], g.Seen.Goal.LayoutOn(at))
	defer func() {
		if err := remove(); err != nil {
			g.Say("warning: %v", err)
		}
	}()

	if err != nil {
		g.Say("warning: %v; streaming it instead, during which etcd's database can grow", err)
		return c.SaveFile(ctx, file)
	}
	return etcd.DownloadSnapshot(ctx, g.Hosts[at], there, file)
}
