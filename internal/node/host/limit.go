package host

import (
	"context"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// commandLimit is the time limit of a command whose caller has set none.
	commandLimit = 10 * time.Minute
	// slowestRate is in bytes per second. It allows for several passes over the data on a slow disk.
	slowestRate = 1 << 20
)

// limit is a context that expires at a time which can be postponed. It has its own channel, so that contexts derived
// from it report DeadlineExceeded rather than Canceled.
type limit struct {
	context.Context
	period time.Duration
	done   chan struct{}

	mu      sync.Mutex
	end     time.Time
	timer   *time.Timer
	err     error
	command string // the command that is running
}

type limitKey struct{}

// WithLimit is like context.WithTimeout, except that the period starts again whenever an upload makes progress, and
// grows with the data of a command (Cmd.Data, Cmd.Bytes).
func WithLimit(parent context.Context, period time.Duration) (context.Context, context.CancelFunc) {
	l := &limit{Context: parent, period: period, done: make(chan struct{}), end: time.Now().Add(period)}
	l.mu.Lock()
	l.timer = time.AfterFunc(period, func() { l.stop(context.DeadlineExceeded) })
	l.mu.Unlock()
	detach := context.AfterFunc(parent, func() { l.stop(parent.Err()) })
	if err := parent.Err(); err != nil {
		l.stop(err)
	}
	return l, func() { detach(); l.stop(context.Canceled) }
}

func (l *limit) Done() <-chan struct{} { return l.done }

func (l *limit) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

func (l *limit) Value(key any) any {
	if key == (limitKey{}) {
		return l
	}
	return l.Context.Value(key)
}

func (l *limit) stop(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err == nil {
		l.err = err
		l.timer.Stop()
		close(l.done)
	}
}

// extend moves the end to at least d from now, and returns it.
func (l *limit) extend(d time.Duration) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if end := time.Now().Add(d); l.err == nil && end.After(l.end) {
		l.end = end
		l.timer.Reset(d)
	}
	return l.end
}

// limitOf returns the limit of ctx, or nil if it has none or has outlived it (context.WithoutCancel).
func limitOf(ctx context.Context) *limit {
	if l, ok := ctx.Value(limitKey{}).(*limit); ok && l.Err() == nil {
		return l
	}
	return nil
}

// Progressed restarts the period of WithLimit.
func Progressed(ctx context.Context) {
	if l := limitOf(ctx); l != nil {
		l.extend(l.period)
	}
}

// Running returns the name of the command that is running under a context from WithLimit, or "" if there is none.
func Running(ctx context.Context) string {
	l := limitOf(ctx)
	if l == nil {
		return ""
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.command
}

// announce records a command for Running until the returned function is called.
func announce(ctx context.Context, host, what string) func() {
	l := limitOf(ctx)
	if l == nil {
		return func() {}
	}
	set := func(command string) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.command = command
	}
	set(host + ": " + what)
	return func() { set("") }
}

// withDeadline gives a command that handles some bytes a fixed deadline, which the host enforces too.
func (h *sshHost) withDeadline(ctx context.Context, bytes int64) (context.Context, context.CancelFunc) {
	extra := time.Duration(bytes/slowestRate) * time.Second
	if l := limitOf(ctx); l != nil && extra > 0 {
		return context.WithDeadline(ctx, l.extend(l.period+extra))
	} else if l != nil {
		return context.WithDeadline(ctx, l.extend(0))
	}
	if _, set := ctx.Deadline(); set {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, h.cfg.test.limit+extra)
}

// bound applies the time limit of a process. Every process passes through it.
func (h *sshHost) bound(ctx context.Context, c *call) (context.Context, context.CancelFunc) {
	if !c.stream {
		return h.withDeadline(ctx, 0)
	}
	ctx, cancel := WithLimit(ctx, h.cfg.test.limit)
	c.stdin = progressing{c.stdin, func() { Progressed(ctx) }}
	return ctx, cancel
}

// progressing reports each read. SSH's flow control stops the reads when the process does not consume its input.
type progressing struct {
	io.Reader
	report func()
}

func (p progressing) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	if n > 0 {
		p.report()
	}
	return n, err
}

// size returns the total size of files and directories, in bytes. What cannot be measured counts as empty.
func (h *sshHost) size(ctx context.Context, paths []string) int64 {
	if len(paths) == 0 {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	res, _ := h.exec(ctx, call{argv: append([]string{"du", "-scbH", "--"}, paths...), what: "measure " + paths[0]})
	total, _, _ := strings.Cut(lastLine(strings.ReplaceAll(string(res.Stdout), "\t", " ")), " ")
	n, _ := strconv.ParseInt(total, 10, 64)
	return n
}
