package host

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// quickAck returns a function that makes Linux acknowledge received data at once. sshd writes several small packets in a row and leaves
// Nagle's algorithm on until the first command, so delayed ACKs (tcp(7), TCP_QUICKACK) cost every login 40 ms. The option is not
// permanent, so call the function after each read.
func quickAck(c net.Conn) func() {
	sc, ok := c.(syscall.Conn)
	if !ok { // through a jump host
		return func() {}
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return func() {}
	}
	set := func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1) }
	return func() { _ = raw.Control(set) }
}
