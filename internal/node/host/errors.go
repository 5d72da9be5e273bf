package host

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/plain"
)

// ErrUnreachable is wrapped by every error that means that no connection could be made, or that it broke before the response was
// complete.
var ErrUnreachable = errors.New("host unreachable")

// unreachable is ErrUnreachable for a particular host.
type unreachable struct{ host string }

func (u unreachable) Error() string { return ErrUnreachable.Error() }

// Is makes errors.Is match ErrUnreachable.
func (u unreachable) Is(target error) bool { return target == ErrUnreachable }

// Unreachable returns the name of the host that err reports as unreachable, or "" if there is none. That need not be the host of a step,
// because steps also query other hosts.
func Unreachable(err error) string {
	u, _ := errors.AsType[unreachable](err)
	return u.host
}

// Error is an error that occurred on one host.
type Error struct {
	Host       string
	Err        error
	connectErr error // an unreachable, if no connection could be made
}

// Errorf returns an *Error. The format should not include the host's name.
func Errorf(host, format string, args ...any) error {
	return &Error{Host: host, Err: fmt.Errorf(format, args...)}
}

// Error returns one line that starts with the host's name.
func (e *Error) Error() string {
	s := e.Host + ": " + e.Err.Error()
	if e.connectErr != nil {
		s += " (" + e.connectErr.Error() + ")"
	}
	return s
}

// Unwrap returns the wrapped errors.
func (e *Error) Unwrap() []error {
	if e.connectErr == nil {
		return []error{e.Err}
	}
	return []error{e.Err, e.connectErr}
}

// Reason returns an error's text without the host's name and reachability, for a line that already states both.
func Reason(err error, host string) string {
	switch e := err.(type) { // not errors.As: a wrapping error has its own text before the host's name
	case *Error:
		if e.Host == host {
			return e.Err.Error()
		}
		if e.Host == host+jumpSuffix { // the same text for all hosts behind it
			return "jump host: " + e.Err.Error()
		}
	case *ExitError:
		if e.Host == host {
			return e.reason()
		}
	case *TooMuchError:
		if e.Host == host {
			return e.reason()
		}
	}
	return err.Error()
}

// Error returns one short line. Stderr has the full output.
func (e *ExitError) Error() string {
	return e.Host + ": " + e.reason()
}

func (e *ExitError) reason() string {
	s := fmt.Sprintf("%s: exit status %d", Cmd{What: e.What, Args: e.Args}.label(), e.Code)
	if l := lastLine(e.Stderr); l != "" {
		s += ": " + l
	}
	return s
}

// label returns a short name for a command in an error, without the arguments if they are secret. An inline script is named by its $0,
// unless that is "sh".
func label(args []string, secret bool) string {
	if len(args) == 0 {
		return "(no command)"
	}
	if secret {
		return path.Base(args[0])
	}
	if len(args) > 3 && args[0] == "sh" && args[1] == "-c" && args[3] != "sh" {
		return clip(args[3], 80)
	}
	s := path.Base(args[0])
	if len(args) > 1 {
		s += " " + strings.Join(strings.Fields(strings.Join(args[1:], " ")), " ")
	}
	return clip(s, 80)
}

// lastLine returns the last non-empty line, shortened and escaped for a terminal.
func lastLine(s string) string {
	s = strings.TrimSpace(s)
	return plain.Line(clip(strings.TrimSpace(s[strings.LastIndexByte(s, '\n')+1:]), 300))
}

// reported wraps an error whose text the host controls, to shorten and escape it.
type reported struct{ error }

func (r reported) Error() string { return plain.Line(clip(r.error.Error(), 500)) }

func (r reported) Unwrap() error { return r.error }

func clip(s string, n int) string {
	if r := []rune(s); len(r) > n {
		return string(r[:n-1]) + "…"
	}
	return s
}

// cutShort returns the error for a call whose context ended. The command may run a little longer, so it claims nothing about the outcome.
func cutShort(ctx context.Context, host, what string, began time.Time) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return Errorf(host, "%s: timed out after %s: %w", what, limits.Since(began).Round(100*time.Millisecond), limits.WithHint(ctx.Err()))
	}
	return Errorf(host, "%s: %w", what, ctx.Err())
}

// lost returns the error for a call whose connection broke.
func lost(host, what string, cause error) error {
	return Errorf(host, "%s: connection lost before the response (%v); the outcome is unknown, run it again: %w", what,
		reported{cause}, unreachable{host})
}
