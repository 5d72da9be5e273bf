package agent

import (
	"context"
	"errors"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/wait"
)

// Backup names the archives that one run has uploaded, and that have passed a restore's checks.
type Backup struct {
	Location string `json:"location"`
	Keys     string `json:"keys,omitempty"`
	Snapshot string `json:"snapshot,omitempty"`
	Revision int64  `json:"revision,omitempty"`
}

// Attempt is the result of BackUp. If an archive is missing from it, Problems say why.
type Attempt struct {
	Backup
	Uploaded Uploaded `json:"uploaded"`
	Problems []string `json:"problems"`
}

// BackUp is a run of the timer in which the keys and a snapshot are due, whichever of them this host has. It waits for other runs.
func BackUp(ctx context.Context, at layout.Layout, now func() time.Time, say func(string)) (a Attempt, err error) {
	var r *round
	err = whileBusy(ctx, func() error {
		if r, err = load(at, now(), say); err != nil {
			return err
		} else if r.Keep.Backup == nil {
			return errors.New("this machine is not a control plane node or etcd host of a cluster with spec.keep.backup")
		}
		if saved, _ := r.saved(); len(saved) > 0 && saved[0].At.Equal(r.now.Truncate(time.Second)) {
			return errBusy // the new snapshot would have the same name
		}
		r.forced = true
		return r.run(ctx)
	})
	if err != nil {
		return a, err
	}
	a = Attempt{r.made, r.report.Backup, r.report.BackupFailures()}
	if a.Location = r.Keep.Backup.Location(); len(a.Problems) == 0 {
		a.Problems = r.report.Problems // such as an etcd that could not be queried
	}
	return a, nil
}

// whileBusy repeats do while it finds a lock held, for as long as a host may hold the one in etcd.
func whileBusy(ctx context.Context, do func() error) error {
	for end := time.Now().Add(turnTime); ; {
		if err := do(); !errors.Is(err, errBusy) {
			return err
		} else if time.Now().After(end) {
			return errors.New("another run of the maintenance timer has not finished within " + turnTime.String())
		} else if !wait.Sleep(ctx, 250*time.Millisecond) {
			return ctx.Err()
		}
	}
}
