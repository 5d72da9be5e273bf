package vip

import (
	"net"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// resetTimeout is how long removing an address waits for its connections to be reset.
const resetTimeout = 100 * time.Millisecond

// TCP states in which a socket cannot be reset (include/net/tcp_states.h).
const tcpTimeWait, tcpListen = 6, 10

// cut resets the TCP connections on addresses that are about to be removed (sock_diag(7): SOCK_DESTROY). Otherwise a client that
// is waiting for a response would wait until its own timeout, because it sends nothing that the next holder could reject. This is
// best effort, and for IPv4 only.
func cut(all []netip.Prefix) (n int) {
	end := time.Now().Add(resetTimeout)
	sockets, err := netlink.SocketDiagTCP(unix.AF_INET)
	if err != nil {
		return 0
	}
	for _, s := range sockets {
		if s.State == tcpListen || s.State == tcpTimeWait || !among(all, address(s.ID.Source)) {
			continue
		}
		if time.Now().After(end) {
			break
		}
		local := &net.TCPAddr{IP: s.ID.Source, Port: int(s.ID.SourcePort)}
		if netlink.SocketDestroy(local, &net.TCPAddr{IP: s.ID.Destination, Port: int(s.ID.DestinationPort)}) == nil {
			n++
		}
	}
	return n
}
