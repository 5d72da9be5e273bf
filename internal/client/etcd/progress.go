package etcd

import (
	"context"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/wait"
)

// minSpeed is the lowest rate at which etcd is assumed to read or rewrite its database, in bytes per second.
const minSpeed = 10 << 20

// TimeFor returns the time to allow for one pass over a database, for operations that report no progress.
func TimeFor(size int64) time.Duration { return time.Duration(size/minSpeed) * time.Second }

// Transfer is a copy of a database that is being written on a host. etcd does not report how far it is, but the file's size does.
type Transfer struct {
	Host         host.Runner
	Dir, Pattern string // of the files that match, the largest counts
	Total        int64  // the expected size
	Flush        bool   // write the files to disk whenever they are measured
}

// Receiving is the database that a new member gets from the leader: as a snapshot in a temporary file, or entry by entry. etcd would
// flush a snapshot all at once, which stalls the voters if their disks share storage with this one, as those of virtual machines may.
func Receiving(h host.Runner, at layout.Etcd, total int64) Transfer {
	return Transfer{Host: h, Dir: at.Member() + "/snap", Pattern: "*", Total: total, Flush: true}
}

// Defragmenting tracks the new database that a member writes next to its old one.
func Defragmenting(h host.Runner, at layout.Etcd, total int64) Transfer {
	return Transfer{Host: h, Dir: at.Member() + "/snap", Pattern: "db.tmp.*", Total: total}
}

// size returns 0 if there is no such file or the host could not be queried: progress reporting must never cause a failure.
func (t Transfer) size(ctx context.Context) (largest int64) {
	// Do not inherit the caller's time limit, which would record this command as the one that a step is waiting for.
	query, cancel := limits.With(context.Background(), limits.EtcdRequest)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	args := []string{"find", t.Dir + "/", "-maxdepth", "1", "-type", "f", "-name", t.Pattern, "-printf", `%s\n`}
	if t.Flush {
		args = append(args, "-exec", "sync", "--", "{}", "+")
	}
	res, _ := t.Host.Run(query, host.Cmd{Args: args})
	for field := range strings.FieldsSeq(string(res.Stdout)) {
		n, _ := strconv.ParseInt(field, 10, 64)
		largest = max(largest, n)
	}
	return largest
}

// Report reports the bytes written so far to host.WithProgress.
func (t Transfer) Report(ctx context.Context) {
	if done := t.size(ctx); done > 0 {
		host.ReportProgress(ctx, done, max(done, t.Total))
	}
}

// Follow reports every second until stop is called, or twice as often if it flushes.
func (t Transfer) Follow(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	every := time.Second
	if t.Flush {
		every /= 2
	}
	group.Go(func() {
		for wait.Sleep(ctx, every) {
			t.Report(ctx)
		}
	})
	return func() { cancel(); group.Wait() }
}

// flushEvery is how many bytes may be written between two fsyncs. Flushing a whole database at once would block the fsyncs of etcd's
// log on the same disk for seconds.
const flushEvery = 16 << 20

// flushing flushes a file as it grows, and reports the bytes written.
type flushing struct {
	file interface {
		io.Writer
		Sync() error
	}
	done, flushed int64
	report        func(done int64)
}

func (f *flushing) Write(p []byte) (int, error) {
	n, err := f.file.Write(p)
	f.done += int64(n)
	f.report(f.done)
	if err == nil && f.done-f.flushed >= flushEvery {
		f.flushed, err = f.done, f.file.Sync()
	}
	return n, err
}
