package host

import (
	"bytes"
	"cmp"
	"fmt"
	"sync"
)

// Limits on how much of a command's output is read. A host that prints more is broken, or is trying to exhaust our memory.
const (
	maxStdout = 32 << 20
	maxStderr = 1 << 20
)

// maxDropped is how much stderr is discarded beyond maxStderr before the command is stopped.
const maxDropped = 32 << 20

// TooMuchError means that a command's output exceeded the limit. The command was stopped, and its output was discarded.
type TooMuchError struct {
	Host, What string
	Most       int // bytes
}

func (e *TooMuchError) Error() string {
	return e.Host + ": " + e.reason()
}

func (e *TooMuchError) reason() string {
	return fmt.Sprintf("%s: the output exceeded the limit of %d MiB, so the command was stopped", e.What, e.Most>>20)
}

// buffer collects output up to a limit. It may be read while it is being written.
type buffer struct {
	maxBytes int           // the limit in bytes; 0 means maxStdout
	drop     int           // how many more bytes are discarded before it counts as full
	full     chan struct{} // closed when it becomes full; if nil, it never does
	written  func()        // if not nil, it is called for each write

	mu      sync.Mutex
	b       bytes.Buffer
	over    bool
	dropped int
}

// Write discards output beyond the limit. Once the buffer is full it fails, so that the reader stops.
func (b *buffer) Write(p []byte) (int, error) {
	if b.written != nil {
		b.written()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	maxBytes := cmp.Or(b.maxBytes, maxStdout)
	room := maxBytes - b.b.Len()
	b.b.Write(p[:min(room, len(p))])
	if len(p) <= room {
		return len(p), nil
	}
	b.over, b.dropped = true, b.dropped+len(p)-room
	if b.full == nil || b.dropped <= b.drop {
		return len(p), nil
	}
	select {
	case <-b.full:
	default:
		close(b.full)
	}
	return 0, errEnough
}

// Bytes returns a copy of the output so far.
func (b *buffer) Bytes() []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return bytes.Clone(b.b.Bytes())
}

// isFull reports whether the command had to be stopped.
func (b *buffer) isFull() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.full != nil && b.dropped > b.drop
}

func (b *buffer) isOver() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.over
}

// stderrText returns the collected stderr, with a note if it was truncated.
func (b *buffer) stderrText() []byte {
	out := b.Bytes()
	if b.isOver() {
		out = append(out, fmt.Sprintf("\n(more than %d MiB; the rest was dropped)\n", b.maxBytes>>20)...)
	}
	return out
}
