//go:build !linux

package scratch

import (
	"net"

	"quorate.dev/quorate/internal/config/layout"
)

// reservePort only finds a free port, because other systems do not let a second socket bind to one that is held.
func reservePort() (port int, release func(), err error) {
	l, err := net.Listen("tcp", layout.Loopback+":0")
	if err != nil {
		return 0, nil, err
	}
	return l.Addr().(*net.TCPAddr).Port, func() {}, l.Close()
}
