package failover

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/lb/wire"
)

// resetConnections ends the Service's connections to failed servers, and returns how many it found.
//
// The table resets a connection as soon as the client sends a packet, but a client that waits for a response or a watch event sends
// none for 30 s. So each client is sent a probe: a segment outside its window, which TCP must answer with an ACK. A connection that
// is not established yet is only forgotten, so that its retransmitted SYN goes to a ready server. The last sweep forgets the
// others too, because the kernel can go on tracking them for days, and would take a new connection from the same port for the old one.
func resetConnections(service netip.AddrPort, failed []netip.AddrPort, last bool) (n int, err error) {
	table, err := dialConntrack(service)
	if err != nil {
		return 0, fmt.Errorf("list the connections: %w", err)
	}
	defer table.Close()
	raw, err := unix.Socket(familyOf(service.Addr()).socket, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_RAW)
	if err != nil {
		return 0, fmt.Errorf("open a raw socket: %w", err)
	}
	defer unix.Close(raw)
	flows, err := table.flows()
	if err != nil {
		return 0, fmt.Errorf("list the connections: %w", err)
	}
	for _, f := range flows {
		if !slices.Contains(failed, f.server) {
			continue
		}

		switch {
		case !f.answered:
			n++
		case f.state == nl.TCP_CONNTRACK_ESTABLISHED:
			n++
			_ = unix.Sendto(raw, probe(service, f.client), 0, socketAddress(f.client.Addr())) // its pod, and the route to it, may be gone
		}

		if last || !f.answered {
			err = errors.Join(err, table.forget(f))
		}
	}
	return n, err
}

func socketAddress(a netip.Addr) unix.Sockaddr {
	if a.Is4() {
		return &unix.SockaddrInet4{Addr: a.As4()}
	}
	return &unix.SockaddrInet6{Addr: a.As16()}
}

// probe returns an IP packet with an empty TCP segment that has a random sequence number.
func probe(from, to netip.AddrPort) []byte {
	const tcpLength, flagACK, hops = 20, 0x10, 64
	ends := append(from.Addr().AsSlice(), to.Addr().AsSlice()...)
	segment := slices.Concat(port(from), port(to), binary.BigEndian.AppendUint64(nil, rand.Uint64()), []byte{tcpLength / 4 << 4, flagACK},
		make([]byte, 6))
	binary.BigEndian.PutUint16(segment[16:], wire.Checksum(ends, []byte{0, unix.IPPROTO_TCP, 0, tcpLength}, segment))
	header := []byte{0x60, 0, 0, 0, 0, tcpLength, unix.IPPROTO_TCP, hops}
	if from.Addr().Is4() {
		header = []byte{0x45, 0, 0, 0, 0, 0, 0, 0, hops, unix.IPPROTO_TCP, 0, 0} // the kernel fills in the length and the checksum
	}
	return slices.Concat(header, ends, segment)
}
