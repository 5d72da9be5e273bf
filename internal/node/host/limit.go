package host

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/util/limits"
)

// slowestRate is in bytes per second. It allows for several passes over the data on a slow disk.
const slowestRate = 1 << 20

type runningKey struct{}

// WithLimit is limits.Idle for a series of commands. The period starts again whenever an upload makes progress, and grows with the
// data of a command (Cmd.Data, Cmd.Bytes).
func WithLimit(parent context.Context, period time.Duration) (context.Context, context.CancelFunc) {
	return limits.Idle(context.WithValue(parent, runningKey{}, new(atomic.Value)), period)
}

// Running returns the name of the command that is running under a context from WithLimit, or "" if there is none.
func Running(ctx context.Context) (command string) {
	if running, found := ctx.Value(runningKey{}).(*atomic.Value); found {
		command, _ = running.Load().(string)
	}
	return command
}

// announce records a command for Running until the returned function is called.
func announce(ctx context.Context, host, what string) func() {
	running, found := ctx.Value(runningKey{}).(*atomic.Value)
	if !found {
		return func() {}
	}
	running.Store(host + ": " + what)
	return func() { running.Store("") }
}

// withDeadline gives a command a fixed deadline, which the host enforces too.
func (h *sshHost) withDeadline(ctx context.Context, extra time.Duration) (context.Context, context.CancelFunc) {
	return limits.Fixed(ctx, h.cfg.test.limit, extra)
}

func timeFor(bytes int64) time.Duration { return time.Duration(bytes/slowestRate) * time.Second }

// bound applies the time limit of a process. Every process passes through it.
func (h *sshHost) bound(ctx context.Context, c *call) (context.Context, context.CancelFunc) {
	switch {
	case c.stream:
		ctx, cancel := limits.Idle(ctx, h.cfg.test.limit)
		c.stdin = limits.Reader(ctx, c.stdin)
		return ctx, cancel
	case c.outputIsProgress:
		return limits.With(ctx, limits.WholeInspection)
	}
	return h.withDeadline(ctx, 0)
}

// size returns the total size of files and directories, in bytes. What cannot be measured counts as empty.
func (h *sshHost) size(ctx context.Context, paths []string) int64 {
	if len(paths) == 0 {
		return 0
	}
	ctx, cancel := limits.With(ctx, limits.Inspect)
	defer cancel()
	res, _ := h.exec(ctx, call{argv: append([]string{"du", "-scbH", "--"}, paths...), what: "measure " + paths[0]})
	total, _, _ := strings.Cut(lastLine(strings.ReplaceAll(string(res.Stdout), "\t", " ")), " ")
	n, _ := strconv.ParseInt(total, 10, 64)
	return n
}
