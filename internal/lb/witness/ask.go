package witness

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"quorate.dev/quorate/internal/util/wait"
)

const (
	// heartbeatSlack is how late a peer's heartbeat may be, because its host may be busy.
	heartbeatSlack = 2 * time.Second
	// dialTimeout limits connecting to a peer and reading its first report.
	dialTimeout = time.Second
	// retryInterval is the retry interval for a peer that does not respond or has nothing to report.
	retryInterval = 10 * time.Second
	// quickRetry is the retry interval for a peer that has responded before.
	quickRetry = 250 * time.Millisecond
)

// Ask subscribes to the peer at an address until ctx is done, and reports each change of state. A peer that has never responded is
// no evidence, so it is reported as None and not Lost: a firewall may be in the way, or another process may have the port. A peer
// that disconnects without notice and does not accept a new connection is Lost. If another process responds by then, or
// connections are rejected, the state is unknown again.
func Ask(ctx context.Context, address string, beat time.Duration, report func(State)) {
	last := None
	tell := func(s State) {
		if s != last {
			last = s
			report(s)
		}
	}
	var spoke bool
	var err, before error
	for ; ctx.Err() == nil; before = err {
		spoke, err = listen(ctx, address, beat, tell)
		pause := quickRetry
		switch {
		case ctx.Err() != nil: // canceled, so the failure says nothing about the peer
		case last == None:
			pause = retryInterval
		case errors.Is(err, errBye), errors.Is(err, errOther) && errors.Is(before, errOther):
			tell(None)
		case errors.Is(err, errOther): // it may be a process that is exiting, so retry
		case spoke && !errors.Is(err, os.ErrDeadlineExceeded):
			continue // a new process may accept the connection
		default:
			tell(Lost)
		}
		wait.Sleep(ctx, pause)
	}
}

var (
	errBye   = errors.New("the peer has no health report")
	errOther = errors.New("no peer health service responds there")
)

// listen reads the reports of one connection. spoke reports whether there were any.
func listen(ctx context.Context, address string, beat time.Duration, tell func(State)) (spoke bool, err error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := conn.Write(greet(beat)); err != nil {
		return false, err
	}
	for wait := dialTimeout; ; wait = beat + heartbeatSlack {
		word, err := hear(conn, wait)
		switch {
		case err != nil && !spoke && !errors.Is(err, os.ErrDeadlineExceeded):
			return false, errOther
		case err != nil:
			return spoke, err
		}
		switch s := State(word); s {
		case Connected, CutOff:
			tell(s)
		case None:
			return true, errBye
		default:
			return false, errOther
		}
		spoke = true
	}
}

// hear waits for one byte in two halves: the first may expire because this process was paused, and the second then reads what
// arrived meanwhile.
func hear(conn net.Conn, wait time.Duration) (byte, error) {
	word := make([]byte, 1)
	var err error
	for range 2 {
		if err = conn.SetReadDeadline(time.Now().Add(wait / 2)); err != nil {
			break
		}
		if _, err = io.ReadFull(conn, word); !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	return word[0], err
}
