package remote

import (
	"context"
	"errors"
	"strings"

	"quorate.dev/quorate/internal/node/host"
)

// Sh runs a script on the host, with args as $1, $2, … Its name says what it does, in progress messages and errors.
func Sh(ctx context.Context, e Env, name, script string, args ...string) (string, error) {
	return ShDetached(ctx, e, name, "", script, args...)
}

// ShDetached is Sh in a transient unit, which keeps running if the connection breaks.
func ShDetached(ctx context.Context, e Env, name, unit, script string, args ...string) (string, error) {
	return host.Output(ctx, e.Host, host.Script{What: name, Text: "set -eu\n" + script, Args: args, Unit: unit})
}

// WithStderr returns a script's error with all of its stderr, instead of the exit status and the last line.
func WithStderr(err error) error {
	if exit, is := errors.AsType[*host.ExitError](err); is && strings.TrimSpace(exit.Stderr) != "" {
		return host.Errorf(exit.Host, "%s: %s", exit.What, strings.TrimSpace(exit.Stderr))
	}
	return err
}

// BinaryPath returns the path of a binary on the host, or its name if the host finds it on its PATH.
func BinaryPath(e Env, name string) string { return e.Goal.Binary(e.ID(), name) }
