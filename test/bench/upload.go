package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lab"
	"quorate.dev/quorate/test/benchlab"
)

// line is the operator's upload bandwidth. Traffic between hosts is not limited.
const line = "20mbit"

// upload measures the upload rate to a host, and how long it takes to get all binaries and images to one host and to five over a
// slow link.
func upload(ctx context.Context, b *bench) error {
	err := b.repeat("hosts behind a line of "+line+"/s", func() error {
		var one, five time.Duration
		if err := b.onLab(ctx, 1, 0, timeUploads(&one)); err != nil {
			return err
		}
		if err := b.onLab(ctx, 3, 2, timeUploads(&five)); err != nil {
			return err
		}
		b.add("programs and images, 1 host behind 20 Mbit/s", "s", 0, one.Seconds())
		b.add("programs and images, 5 hosts behind 20 Mbit/s", "s", 0, five.Seconds())
		b.add("  … of the time of one", "×", 1.3, five.Seconds()/one.Seconds())
		return nil
	})
	if err != nil {
		return err
	}
	benchlab.Logf("upload")
	return b.onLab(ctx, 1, 0, b.uploadRate)
}

func (b *bench) uploadRate(ctx context.Context, l *benchlab.Lab) error {
	env := []string{"QUORATE_TEST_HOST=root@" + l.Address("cp1") + ":22", "QUORATE_TEST_KEY=" + l.KeyFile, "QUORATE_TEST_KNOWN=" + l.Known}
	return goBench(ctx, env, []string{"-tags", "lab", "-bench", "^BenchmarkLabUpload$", "-count", strconv.Itoa(b.runs),
		"./internal/node/host"},
		func(_ string, _, mbs float64) { b.add("upload to a host", "MB/s", 0, mbs) })
}

func timeUploads(took *time.Duration) func(context.Context, *benchlab.Lab) error {
	return func(ctx context.Context, l *benchlab.Lab) (err error) {
		*took, err = uploadTime(ctx, l)
		return err
	}
}

// uploadTime runs apply until all hosts have their binaries and images, and interrupts it then.
func uploadTime(ctx context.Context, l *benchlab.Lab) (time.Duration, error) {
	if err := throttle(ctx, l.Address("cp1")); err != nil {
		return 0, err
	}
	for _, h := range l.Hosts { // hide this machine's store from the hosts
		if err := l.Shell(ctx, h.Name, "umount "+lab.SeedPath); err != nil {
			return 0, err
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, l.Binary, "apply", "-f", l.File, "--yes", "--output", "json")
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return 0, err
	}
	begun := time.Now()
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	defer cmd.Wait()
	defer cancel()
	return uploadsDone(out, begun, 2*len(l.Hosts))
}

// throttle limits the bandwidth from this machine to the lab's hosts, but not between them.
func throttle(ctx context.Context, address string) error {
	r, err := benchlab.Run(ctx, nil, "ip", "-o", "route", "get", address)
	if err != nil {
		return err
	}
	_, rest, _ := strings.Cut(r.Out, " dev ")
	bridge, _, _ := strings.Cut(rest, " ")
	_, err = benchlab.Run(ctx, nil, "tc", "qdisc", "add", "dev", bridge, "root", "tbf", "rate", line, "burst", "64kb", "latency", "200ms")
	return err
}

// uploadsDone reads apply's events until the given number of steps that upload binaries or images are done.
func uploadsDone(events io.Reader, begun time.Time, steps int) (time.Duration, error) {
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var e event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			return 0, fmt.Errorf("read an event of apply: %w: %s", err, lines.Text())
		}
		if e.Kind == "done" && (e.Step.Kind == "binaries" || e.Step.Kind == "images") {
			if steps--; steps == 0 {
				return e.At.Sub(begun), nil
			}
		}
	}
	return 0, fmt.Errorf("apply ended with %d steps to go: %w", steps, lines.Err())
}
