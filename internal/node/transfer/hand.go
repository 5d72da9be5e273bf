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
	// beat is how often the session shows that it lives; a host that hears nothing for
	// silence ends what listens there.
	beat    = 5 * time.Second
	silence = "20"
	// shut is take.sh's exit status when it cannot connect.
	shut = 7
)

// apartError says that one host does not reach another.
type apartError struct{ error }

func (a apartError) Unwrap() error { return a.error }

// hand lets one host fetch files from another, which has them at these paths.
func hand(ctx context.Context, from, to Peer, port string, paths []string, files []File) error {
	at, secret := net.JoinHostPort(from.Address, port), rand.Text()
	out, in := io.Pipe()
	gave := make(chan error, 1)
	go func() {
		// Not ctx: it ends by the end of its input.
		_, err := host.Query(context.WithoutCancel(ctx), from.Host, host.Script{What: "serve files on " + at,
			Text: "export SECRET=" + secret + "\n" + giveScript, Args: append([]string{at, silence}, paths...), Stdin: out, Stream: true})
		out.CloseWithError(io.ErrClosedPipe)
		gave <- err
	}()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	took := make(chan error, 1)
	go func() {
		args := lists.Map(files, func(f File) string { return fmt.Sprintf("%s %o %s", f.SHA256, host.File{Mode: f.Mode}.Perm(), f.At) })
		var size int64
		for _, f := range files {
			size += f.Size
		}
		_, err := host.Output(ctx, to.Host, host.Script{What: "fetch files from " + from.Name(), Bytes: size,
			Text: host.Safe + "SECRET=" + secret + "\n" + takeScript, Args: append([]string{at}, args...)})
		took <- err
	}()
	defer func() {
		in.Close()
		select {
		case <-gave:
		case <-time.After(2 * time.Second): // it ends by itself
		}
	}()
	for {
		select {
		case err := <-took:
			if exit := (*host.ExitError)(nil); errors.As(err, &exit) && exit.Code == shut {
				return apartError{host.Errorf(to.Name(), "it cannot reach %s at %s: is that port blocked by a firewall?", from.Name(), at)}
			}
			return err
		case err := <-gave: // it ended too early
			gave <- err
			cancel(err)
			<-took
			return fmt.Errorf("transfer files: %w", err)
		case <-time.After(beat):
			io.Copy(in, strings.NewReader("."))
		}
	}
}
