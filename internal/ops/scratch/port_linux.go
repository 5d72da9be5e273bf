package scratch

import (
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/config/layout"
)

// reservePort keeps the kernel from assigning a loopback port to another socket, until release is called. The socket that holds it
// does not listen, so a server that asks for the port with SO_REUSEADDR, as every Go program does, still gets it.
func reservePort() (port int, release func(), err error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, nil, fmt.Errorf("reserve a port: %w", err)
	}

	if port, err = bindLoopback(fd); err != nil {
		unix.Close(fd)
		return 0, nil, fmt.Errorf("reserve a port: %w", err)
	}
	return port, func() { unix.Close(fd) }, nil
}

func bindLoopback(fd int) (port int, err error) {
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return 0, err
	}
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: netip.MustParseAddr(layout.Loopback).As4()}); err != nil {
		return 0, err
	}

	bound, err := unix.Getsockname(fd)
	if err != nil {
		return 0, err
	}
	return bound.(*unix.SockaddrInet4).Port, nil
}
