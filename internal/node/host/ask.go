package host

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/util/limits"
)

// Script is shell code whose output is divided into frames. It calls `frame NAME` before each part, and `frame_end` after the last.
type Script struct {
	What  string   // its name in errors, such as "probe" or "clean"
	Text  string   // POSIX shell; sent on stdin, so it never appears in the process list
	Args  []string // $1 and so on; these do appear in the process list
	Stdin io.Reader

	// These are as in Cmd.
	Unit   string
	Secret bool
	Data   []string
	Bytes  int64
	Extra  time.Duration
	Stream bool

	OutputIsProgress bool
}

// Query runs a script as root and parses its frames. Output of the login shell is skipped, and available from Noise. It returns the
// errors of Host.Run, and a *ReplyError if the output is incomplete or has a duplicate part. If the script fails, the frames that it
// printed are returned with the *ExitError.
func Query(ctx context.Context, h Runner, s Script) (Reply, error) {
	frames := NewFrames()
	text := frames.Shell() + s.Text
	in := io.Reader(strings.NewReader(text))
	if s.Stdin != nil {
		in = io.MultiReader(in, s.Stdin)
	}
	res, err := h.Run(ctx, Cmd{Args: evaluated(text, s.Args), Stdin: in, Unit: s.Unit, Secret: s.Secret, What: s.What,
		Data: s.Data, Bytes: s.Bytes, Extra: s.Extra, Stream: s.Stream, OutputIsProgress: s.OutputIsProgress})
	if exit, is := errors.AsType[*ExitError](err); is {
		exit.What = s.What
	}
	if err != nil {
		return frames.Partial(res.Stdout), err
	}
	a, err := frames.Parse(res.Stdout)
	if err != nil {
		return Reply{}, Errorf(h.Name(), "%s: %w", s.What, err)
	}
	if l, ok := h.(interface{ recordNoise([]byte) }); ok {
		l.recordNoise(a.Noise())
	}
	return a, nil
}

// Inspect is Query for interactive use: it gives up on a script that prints nothing for a short time.
func Inspect(ctx context.Context, h Runner, s Script) (Reply, error) {
	s.OutputIsProgress = true
	ctx, cancel := limits.Idle(ctx, limits.Inspect)
	defer cancel()
	return Query(ctx, h, s)
}

// Each calls do for all elements of list concurrently, and waits for all calls.
func Each[T any](list []T, do func(int, T)) {
	var group sync.WaitGroup
	for i, one := range list {
		group.Go(func() { do(i, one) })
	}
	group.Wait()
}

// Output runs shell code that has no frames of its own, and returns its output with surrounding whitespace trimmed. It returns the same
// errors as Query.
func Output(ctx context.Context, h Runner, s Script) (string, error) {
	s.Text = "frame output\n(\n" + s.Text + "\n)\nquorate_exit=$?; [ $quorate_exit = 0 ] || exit $quorate_exit; frame_end\n"
	a, err := Query(ctx, h, s)
	return a.Text("output"), err
}
