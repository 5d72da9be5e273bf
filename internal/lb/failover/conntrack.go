package failover

import (
	"encoding/binary"
	"errors"
	"net/netip"

	"github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// From the kernel's nfnetlink_conntrack.h, nf_conntrack_netlink.c and nf_conntrack_common.h.
const (
	ctaFilter          = 25
	ctaFilterOrigFlags = 1
	filterDestination  = 1 << 1
	seenReply          = 1 << 1
)

// flow is a tracked connection to the Service.
type flow struct {
	client, service, server netip.AddrPort
	answered                bool
	state                   uint8  // of TCP; 0 for other protocols
	original                []byte // the tuple that identifies it
	id                      []byte // tells it from a later connection with that tuple
}

// conntrack is a connection to the kernel's table of one IP family.
type conntrack struct {
	*netlink.Conn
	service netip.AddrPort
}

func dialConntrack(service netip.AddrPort) (conntrack, error) {
	c, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	return conntrack{c, service}, err
}

func (c conntrack) execute(command netlink.HeaderType, flags netlink.HeaderFlags, attributes *netlink.AttributeEncoder) (
	[]netlink.Message, error) {
	data, err := attributes.Encode()
	if err != nil {
		return nil, err
	}
	return c.Execute(netlink.Message{Header: netlink.Header{Type: unix.NFNL_SUBSYS_CTNETLINK<<8 | command, Flags: netlink.Request | flags},
		Data: append([]byte{byte(familyOf(c.service.Addr()).socket), unix.NFNETLINK_V0, 0, 0}, data...)})
}

// flows lists the TCP connections to the Service. Since Linux 5.8, the kernel leaves out those to other addresses.
func (c conntrack) flows() (all []flow, err error) {
	destination := uint16(nl.CTA_IP_V6_DST)
	if c.service.Addr().Is4() {
		destination = nl.CTA_IP_V4_DST
	}
	filter := netlink.NewAttributeEncoder()
	filter.Nested(nl.CTA_TUPLE_ORIG, func(tuple *netlink.AttributeEncoder) error {
		tuple.Nested(nl.CTA_TUPLE_IP, func(ip *netlink.AttributeEncoder) error {
			ip.Bytes(destination, c.service.Addr().AsSlice())
			return nil
		})
		return nil
	})
	// Some kernels compare IPv6 addresses the wrong way round, and return all other connections instead.
	if c.service.Addr().Is4() {
		filter.Nested(ctaFilter, func(flags *netlink.AttributeEncoder) error {
			flags.Uint32(ctaFilterOrigFlags, filterDestination)
			return nil
		})
	}
	messages, err := c.execute(nl.IPCTNL_MSG_CT_GET, netlink.Dump, filter)
	for _, m := range messages {
		if f := parseFlow(m.Data[min(len(m.Data), 4):]); f.service == c.service && f.state != 0 {
			all = append(all, f)
		}
	}
	return all, err
}

// forget deletes a connection from the table, if it is still there.
func (c conntrack) forget(f flow) error {
	tuple := netlink.NewAttributeEncoder()
	tuple.Bytes(netlink.Nested|nl.CTA_TUPLE_ORIG, f.original)
	tuple.Bytes(nl.CTA_ID, f.id)
	if _, err := c.execute(nl.IPCTNL_MSG_CT_DELETE, netlink.Acknowledge, tuple); !errors.Is(err, unix.ENOENT) {
		return err
	}
	return nil
}

func parseFlow(data []byte) (f flow) {
	f.original = attribute(data, nl.CTA_TUPLE_ORIG)
	f.id = attribute(data, nl.CTA_ID)
	f.client, f.service = parseTuple(f.original)
	f.server, _ = parseTuple(attribute(data, nl.CTA_TUPLE_REPLY))
	if status := attribute(data, nl.CTA_STATUS); len(status) == 4 {
		f.answered = binary.BigEndian.Uint32(status)&seenReply != 0
	}
	if state := attribute(data, nl.CTA_PROTOINFO, nl.CTA_PROTOINFO_TCP, nl.CTA_PROTOINFO_TCP_STATE); len(state) == 1 {
		f.state = state[0]
	}
	return f
}

func parseTuple(tuple []byte) (source, destination netip.AddrPort) {
	end := func(v4, v6, portType uint16) netip.AddrPort {
		address, _ := netip.AddrFromSlice(append(attribute(tuple, nl.CTA_TUPLE_IP, v4), attribute(tuple, nl.CTA_TUPLE_IP, v6)...))
		port := attribute(tuple, nl.CTA_TUPLE_PROTO, portType)
		if len(port) != 2 {
			return netip.AddrPort{}
		}
		return netip.AddrPortFrom(address, binary.BigEndian.Uint16(port))
	}
	return end(nl.CTA_IP_V4_SRC, nl.CTA_IP_V6_SRC, nl.CTA_PROTO_SRC_PORT), end(nl.CTA_IP_V4_DST, nl.CTA_IP_V6_DST, nl.CTA_PROTO_DST_PORT)
}

// attribute returns a copy of a nested attribute, or nil.
func attribute(data []byte, path ...uint16) []byte {
	if len(path) == 0 {
		return data
	}
	for d, err := netlink.NewAttributeDecoder(data); err == nil && d.Next(); {
		if d.Type() == path[0] {
			return attribute(d.Bytes(), path[1:]...)
		}
	}
	return nil
}
