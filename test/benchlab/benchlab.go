// Package benchlab holds the code that the benchmarks share: a main function, command execution, a lab cluster and medians.
package benchlab

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Main calls run with a temporary directory and a context that ends on a signal. It exits with 1 if run fails.
func Main(run func(ctx context.Context, dir string) error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	dir, err := os.MkdirTemp("", "quorate-bench-")
	if err == nil {
		err = run(ctx, dir)
		os.RemoveAll(dir)
	}
	if stop(); err != nil {
		Logf("%v", err)
		os.Exit(1)
	}
}

// Logf reports progress on stderr.
func Logf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, time.Now().Format("15:04:05 ")+format+"\n", args...)
}

// Result describes a finished command.
type Result struct {
	Out  string
	Took time.Duration
	CPU  time.Duration // including that of the processes it has waited for
	RSS  int64         // peak, in bytes
	Code int
}

// Run runs a command, with env added to the environment. The result is also valid if the command exits with an error.
func Run(ctx context.Context, env []string, name string, args ...string) (Result, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), env...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	start := time.Now()
	out, err := cmd.Output()
	r := Result{Out: string(out), Took: time.Since(start), Code: cmd.ProcessState.ExitCode()}
	if cmd.ProcessState != nil {
		r.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		r.RSS = cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss * 1024
	}
	if err != nil {
		err = fmt.Errorf("%s %s: %w: %s%s", name, strings.Join(args, " "), err, Tail(r.Out), Tail(stderr.String()))
	}
	return r, err
}

// Tail returns the end of a long output.
func Tail(s string) string { return s[max(0, len(s)-2000):] }

// Median returns the median, or 0 if there are no values.
func Median[T ~int64 | ~float64](values []T) T {
	v := slices.Sorted(slices.Values(values))
	if len(v) == 0 {
		return 0
	}
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}
