package agent

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"google.golang.org/grpc"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
)

const (
	// segmentTime is how long a segment stays open.
	segmentTime = 15 * time.Second
	// reportTime is how often the recorder writes its report, even if nothing has changed.
	reportTime = 10 * time.Second
	// LateHistory is the lag at which status and an alert report the recorder as late.
	LateHistory = 2 * time.Minute
)

// Recording is the report of a running history recorder.
type Recording struct {
	At      time.Time `json:"at"`
	Started time.Time `json:"started"`
	Uploads bool      `json:"uploads"` // there is a backup location
	history.Status
}

// RecordLag returns how far the history on the host's disk was behind etcd.
func (r Recording) RecordLag() time.Duration { return r.lag(r.Recorded, r.Problem) }

// UploadLag returns how far the history in the backup location was behind etcd.
func (r Recording) UploadLag() time.Duration {
	if !r.Uploads {
		return 0
	}
	return r.lag(r.Uploaded, r.UploadProblem)
}

// lag returns the time from until to the report, but gives a newly started recorder time to catch up.
func (r Recording) lag(until time.Time, problem string) time.Duration {
	if until.IsZero() || problem == "" && until.Before(r.Started) {
		until = r.Started
	}
	return r.At.Sub(until)
}

// Record records the history of this host's etcd member, and uploads it, until ctx ends.
func Record(ctx context.Context, at layout.Layout, say func(string)) error {
	return record(ctx, at, segmentTime, takeoverTime, say)
}

func record(ctx context.Context, at layout.Layout, every, takeover time.Duration, say func(string)) error {
	r, err := load(at, time.Now(), say)
	if err != nil {
		return err
	}
	if r.Keep.History == nil {
		return errors.New("this machine is not an etcd host of a cluster with spec.keep.history")
	}
	ctx, cancel := context.WithCancel(ctx)
	segments := &segmentUploader{at: at, takeover: takeover}
	statuses, needBase := make(chan history.Status, 1), make(chan struct{}, 1)
	var helpers sync.WaitGroup
	defer func() { cancel(); helpers.Wait(); segments.disconnect() }()
	helpers.Go(func() { writeReports(ctx, at, statuses, say) })
	helpers.Go(func() { startTimer(ctx, at, needBase, say) })
	if b := r.Keep.Backup; b != nil && b.Directory != "" && !exists(b.Directory) {
		helpers.Go(func() { // systemd only makes paths writable that exist at startup, so exit and let it restart us
			for !exists(b.Directory) && ctx.Err() == nil {
				time.Sleep(time.Second)
			}
			cancel()
		})
	}
	return history.Record(ctx, history.Recorder{Dir: at.Own.Keep.History, Every: every, Say: say, Upload: segments.upload,
		MaxAge: time.Duration(r.Keep.History.Hours) * time.Hour, MaxBytes: int64(r.Keep.History.MaxMiB) << 20,
		Connect: func(ctx context.Context, o ...grpc.DialOption) (*etcd.Client, error) {
			return connectOwn(ctx, at, o...)
		},
		Report:   func(s history.Status) { replace(statuses, s) },
		NeedBase: func(int64) { replace(needBase, struct{}{}) }})
}

// replace sends v on a channel with capacity one, discarding any value that has not been received yet. There must be only one sender.
func replace[T any](to chan T, v T) {
	select {
	case <-to:
	default:
	}
	to <- v
}

// connectOwn connects to the host's own member. It reloads the keys each time, because certificates get renewed.
func connectOwn(ctx context.Context, at layout.Layout, options ...grpc.DialOption) (*etcd.Client, error) {
	r, err := load(at, time.Now(), nil)
	if err == nil && r.ControlPlane {
		err = r.readKeys()
	}
	if err != nil {
		return nil, err
	}
	c, _, err := r.connect(ctx, r.Member, options...)
	return c, err
}

func writeReports(ctx context.Context, at layout.Layout, statuses <-chan history.Status, say func(string)) {
	report := Recording{Started: time.Now().UTC().Truncate(time.Second)}
	for {
		if r, err := load(at, time.Now(), nil); err == nil {
			report.Uploads = r.Keep.Backup != nil
		}
		if report.At = time.Now().UTC().Truncate(time.Second); !report.Uploads {
			report.Uploaded = time.Time{}
		}
		if err := writeJSON(at.Own.Keep.Recorded, report); err != nil {
			say("could not write the report: " + err.Error())
		}
		select {
		case <-ctx.Done():
			return
		case report.Status = <-statuses:
		case <-time.After(reportTime):
		}
	}
}

// startTimer starts a timer run, and so a snapshot, whenever the history starts over.
func startTimer(ctx context.Context, at layout.Layout, needBase <-chan struct{}, say func(string)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-needBase:
		}
		for range 2 { // the first start may only join a run that is already past that point
			// It exits with 1 if any task has failed, which the timer reports itself.
			err := exec.CommandContext(ctx, "systemctl", "start", filepath.Base(at.Own.Keep.Service)).Run()
			if _, ran := errors.AsType[*exec.ExitError](err); err != nil && !ran && ctx.Err() == nil {
				say("could not start the maintenance timer, so the snapshot waits for its next run: " + err.Error())
			}
		}
	}
}

// measureHistory exports the recorder's report with the timer's metrics.
func (r *round) measureHistory() {
	if r.Keep.History == nil {
		return
	}
	var report Recording
	up := readJSON(r.at.Own.Keep.Recorded, &report) == nil && time.Since(report.At) < LateHistory
	if r.metrics.set(recorderUp, one(up)); !up {
		return
	}
	r.metrics.set(historyLag, int64(report.RecordLag().Seconds()), "place", "folder")
	if report.Uploads {
		r.metrics.set(historyLag, int64(report.UploadLag().Seconds()), "place", "backup")
	}
}
