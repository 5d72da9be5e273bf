package transfer

import (
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed give.sh
var giveScript string

//go:embed take.sh
var takeScript string

const (
	// beat is the session's heartbeat interval. A host that gets none for silence seconds stops its listener.
	beat    = 5 * time.Second
	silence = "20"
	// exitCannotConnect is take.sh's exit status when it cannot connect.
	exitCannotConnect = 7
)

// unreachableError means that one host cannot reach another.
type unreachableError struct{ error }

func (a unreachableError) Unwrap() error { return a.error }

// copyBetween makes one host fetch files from another, which has them at these paths.
func copyBetween(ctx context.Context, from, to Peer, port string, paths []string, files []File) error {
	at, secret := net.JoinHostPort(from.Address, port), rand.Text()
	out, in := io.Pipe()
	served := make(chan error, 1)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		// Ignore the cancellation of ctx: the script exits when its input is closed.
		_, err := host.Query(context.WithoutCancel(ctx), from.Host, host.Script{What: "serve files on " + at,
			Text: "export SECRET=" + secret + "\n" + giveScript, Args: append([]string{at, silence}, paths...), Stdin: out, Stream: true})
		out.CloseWithError(io.ErrClosedPipe)
		served <- err
	}()
	fetched := make(chan error, 1)
	go func() {
		args := lists.Map(files, func(f File) string { return fmt.Sprintf("%s %o %s", f.SHA256, host.File{Mode: f.Mode}.Perm(), f.At) })
		var size int64
		for _, f := range files {
			size += f.Size
		}
		_, err := host.Output(ctx, to.Host, host.Script{What: "fetch files from " + from.Name(), Bytes: size,
			Text: host.Safe + "SECRET=" + secret + "\n" + takeScript, Args: append([]string{at}, args...)})
		fetched <- err
	}()
	defer func() {
		in.Close()
		select {
		case <-served:
		case <-time.After(2 * time.Second): // it will exit by itself
		}
	}()
	for {
		select {
		case err := <-fetched:
			if exit := (*host.ExitError)(nil); errors.As(err, &exit) && exit.Code == exitCannotConnect {
				return unreachableError{host.Errorf(to.Name(), "it cannot reach %s at %s: is that port blocked by a firewall?", from.Name(), at)}
			}
			return err
		case err := <-served: // it exited too early
			served <- err
			cancel(err)
			<-fetched
			return fmt.Errorf("transfer files: %w", err)
		case <-time.After(beat):
			io.Copy(in, strings.NewReader("."))
		}
	}
}
