package relay

import (
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// streaming is the number of consecutive full reads after which data is spliced.
	streaming = 4
	// trickle is the number of consecutive small reads after which splicing stops.
	trickle      = 8
	trickleBytes = 16 << 10
)

// half is one direction of a pair.
type half struct {
	from, to *Sock
	count    *Counter

	edge
	writable bool // as far as is known
	ended    bool // EOF was read
	shut     bool // EOF was forwarded, or need not be

	full, little uint8
	buf          []byte // nil while nothing waits to be written
	rest         []byte // the part not yet written
	pipe         *pipe
	piped        int   // bytes in the pipe
	moved        int64 // bytes forwarded
}

func (h *half) on(s *Sock, event uint32) {
	switch s {
	case h.from:
		h.edge.on(event)
	case h.to:
		h.writable = h.writable || event&goes != 0
	}
}

// move forwards the available data. more reports that data is left after this pair's turn. other is the opposite direction.
// If paused is set, it reads no new data.
func (h *half) move(other *half, paused bool) (more bool, errno syscall.Errno) {
	for range turn {
		if h.writable && (len(h.rest) > 0 || h.piped > 0) {
			if errno := h.write(); errno != 0 {
				return false, errno
			}
		}
		if len(h.rest) > 0 || h.piped > 0 {
			return false, 0 // until it is writable
		}
		if h.ended && !h.shut {
			h.shut = true
			if !other.shut { // otherwise both sockets are about to be closed
				_ = unix.Shutdown(h.to.fd, unix.SHUT_WR)
			}
		}
		if !h.readable || h.ended || paused {
			h.release()
			return false, 0
		}
		if errno := h.read(); errno != 0 {
			return false, errno
		}
	}
	return true, 0
}

// read reads into a pooled buffer or pipe, and releases it when there is no data, so that idle connections hold neither.
func (h *half) read() syscall.Errno {
	if h.full >= streaming {
		if h.pipe == nil {
			h.pipe = takePipe()
		}
		if h.pipe != nil {
			return h.pull()
		}
	}
	if h.buf == nil {
		h.buf = take()
	}
	n, errno := read(uintptr(h.from.fd), h.buf)
	h.edge.read(n, len(h.buf), errno)
	switch {
	case errno == unix.EAGAIN:
		return 0
	case errno != 0:
		return errno
	case n == 0:
		h.ended = true
	case n == len(h.buf):
		h.full = min(h.full+1, streaming)
	default:
		h.full = 0
	}
	h.rest = h.buf[:n]
	return 0
}

// pull splices from the socket into the empty pipe.
func (h *half) pull() syscall.Errno {
	n, errno := splice(uintptr(h.from.fd), uintptr(h.pipe.w), h.pipe.size)
	switch {
	case errno == unix.EAGAIN:
		h.edge = edge{}
		return 0
	case errno != 0:
		return errno
	case n == 0:
		h.ended = true
		return 0
	}
	h.piped = n
	if n >= trickleBytes {
		h.little = 0
	} else if h.little++; h.little >= trickle {
		h.full, h.little = 0, 0
	}
	return 0
}

// write writes as much of the pending data as the socket accepts.
func (h *half) write() syscall.Errno {
	fd := uintptr(h.to.fd)
	for len(h.rest) > 0 {
		n, errno := write(fd, h.rest)
		if errno != 0 {
			return h.blocked(errno)
		}
		h.counted(n)
		h.rest = h.rest[n:]
	}
	for h.piped > 0 {
		n, errno := splice(uintptr(h.pipe.r), fd, h.piped)
		if errno != 0 {
			return h.blocked(errno)
		}
		h.counted(n)
		h.piped -= n
	}
	if h.pipe != nil && h.full < streaming {
		h.release()
	}
	return 0
}

func (h *half) blocked(errno syscall.Errno) syscall.Errno {
	if errno == unix.EAGAIN {
		h.writable = false
		h.to.full()
		return 0
	}
	return errno
}

func (h *half) counted(n int) {
	h.moved += int64(n)
	h.count.Add(int64(n))
}

func (h *half) release() {
	if h.buf != nil {
		give(h.buf)
		h.buf, h.rest = nil, nil
	}
	if h.pipe != nil {
		givePipe(h.pipe, h.piped == 0)
		h.pipe, h.piped = nil, 0
	}
}
