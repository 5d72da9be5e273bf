package vrrp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"quorate.dev/quorate/internal/lb/wire"
)

// Constants from the RFC.
const (
	Protocol = 112 // the IP protocol number
	Hops     = 255 // TTL or hop limit of every packet, which proves that it crossed no router
	// Owner is the priority of the router that owns the address.
	Owner = 255
	// MaxAddresses limits the addresses in a packet. The RFC allows 255; Keepalived sends at most 20.
	MaxAddresses = 32

	version       = 3
	advertisement = 1
	headerSize    = 8
)

// The multicast addresses of all VRRP routers.
var (
	Group4 = netip.AddrFrom4([4]byte{224, 0, 0, 18})
	Group6 = netip.MustParseAddr("ff02::12")
)

// Advert is an advertisement.
type Advert struct {
	VRID     uint8
	Priority uint8 // 0 means that the sender resigns
	// Interval is the time between two advertisements, in steps of 10 ms up to 40.95 s.
	Interval  time.Duration
	Addresses []netip.Addr
}

// The reasons why Parse rejects a packet. They are used as metric labels, so they are few and short.
var (
	ErrMalformed = errors.New("malformed")
	ErrVersion   = errors.New("another version")
	ErrChecksum  = errors.New("checksum")
)

// Checksum selects what the checksum of an IPv4 packet covers.
type Checksum uint8

const (
	// WithPseudoHeader is the checksum of RFC 5798, which Keepalived 2 sends.
	WithPseudoHeader Checksum = iota
	// MessageOnly is the checksum of RFC 9568.
	MessageOnly
)

// Marshal encodes a packet from one address to another. For IPv6, the checksum always includes the pseudo-header.
func (a Advert) Marshal(from, to netip.Addr, sum Checksum) []byte {
	b := make([]byte, headerSize, headerSize+len(a.Addresses)*16)
	b[0], b[1], b[2], b[3] = version<<4|advertisement, a.VRID, a.Priority, byte(len(a.Addresses))
	binary.BigEndian.PutUint16(b[4:], uint16(a.Interval/(10*time.Millisecond))&0x0fff)
	for _, x := range a.Addresses {
		b = append(b, x.AsSlice()...)
	}
	binary.BigEndian.PutUint16(b[6:], checksum(b, from, to, sum == WithPseudoHeader || from.Is6()))
	return b
}

// Parse decodes a packet from one address to another. It accepts IPv4 checksums with and without the pseudo-header.
func Parse(b []byte, from, to netip.Addr) (Advert, error) {
	if len(b) < headerSize {
		return Advert{}, fmt.Errorf("%w: %d bytes", ErrMalformed, len(b))
	}
	if b[0]>>4 != version {
		return Advert{}, fmt.Errorf("%w: %d", ErrVersion, b[0]>>4)
	}
	size := 4
	if from.Is6() {
		size = 16
	}
	n := int(b[3])
	if b[0]&0xf != advertisement || b[1] == 0 || n == 0 || n > MaxAddresses || len(b) != headerSize+n*size {
		return Advert{}, fmt.Errorf("%w: type %d, virtual router %d, %d addresses in %d bytes", ErrMalformed, b[0]&0xf, b[1], n, len(b))
	}
	if checksum(b, from, to, true) != 0 && (from.Is6() || checksum(b, from, to, false) != 0) {
		return Advert{}, ErrChecksum
	}
	a := Advert{VRID: b[1], Priority: b[2], Interval: time.Duration(binary.BigEndian.Uint16(b[4:])&0x0fff) * 10 * time.Millisecond}
	if a.Interval == 0 {
		return Advert{}, fmt.Errorf("%w: no interval", ErrMalformed)
	}
	for i := range n {
		x, _ := netip.AddrFromSlice(b[headerSize+i*size : headerSize+(i+1)*size])
		a.Addresses = append(a.Addresses, x)
	}
	return a, nil
}

// checksum is the Internet checksum. It is 0 for a packet with a correct checksum.
func checksum(b []byte, from, to netip.Addr, pseudo bool) uint16 {
	if !pseudo {
		return wire.Checksum(b)
	}
	length := binary.BigEndian.AppendUint32(nil, uint32(len(b))) // the fields differ in width between IPv4 and IPv6, the sum does not
	return wire.Checksum(b, from.AsSlice(), to.AsSlice(), length, []byte{0, Protocol})
}
