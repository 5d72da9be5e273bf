package failover

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

const (
	// Table is the name of the nftables table, in the family of the Service's address.
	Table = "quorate_failover"
	// lifetime is how long the rules match after they were last written.
	lifetime = 3 * time.Second
	// dstNAT is IPS_DST_NAT, the bit of a connection's status that says that its destination was translated.
	dstNAT = 1 << 5
)

// family describes the packets and tables of one IP version.
type family struct {
	table               nftables.TableFamily
	key                 nftables.SetDatatype
	source, destination uint32 // offsets in the IP header
	socket              int
}

func familyOf(a netip.Addr) family {
	if a.Is4() {
		return family{nftables.TableFamilyIPv4, nftables.TypeIPAddr, 12, 16, unix.AF_INET}
	}
	return family{nftables.TableFamilyIPv6, nftables.TypeIP6Addr, 8, 24, unix.AF_INET6}
}

func tableOf(service netip.AddrPort) *nftables.Table {
	return &nftables.Table{Name: Table, Family: familyOf(service.Addr()).table}
}

// writeTable replaces the whole table in one transaction, whether it is missing, from an earlier release, or from a saved ruleset.
func writeTable(service netip.AddrPort, r routes) error {
	var c nftables.Conn
	c.DelTable(c.AddTable(tableOf(service)))
	table := c.AddTable(tableOf(service))
	current := setOf(service, r)
	if err := errors.Join(c.AddSet(current, nil), fill(&c, current, addresses(service, r))); err != nil {
		return err
	}
	// No name may be a keyword of nft, which would then reject the whole of a saved ruleset.
	chain := func(name string, kind nftables.ChainType, hook *nftables.ChainHook, priority nftables.ChainPriority, rules [][]expr.Any) {
		ch := c.AddChain(&nftables.Chain{Table: table, Name: name, Type: kind, Hooknum: hook, Priority: &priority})
		for _, rule := range rules {
			c.AddRule(&nftables.Rule{Table: table, Chain: ch, Exprs: rule})
		}
	}
	// The first translation of a connection wins, and kube-proxy's have the priorities -100 and 100.
	redirect := redirects(service, r.ready, current)
	chain("redirect_pods", nftables.ChainTypeNAT, nftables.ChainHookPrerouting, -105, redirect)
	chain("redirect_local", nftables.ChainTypeNAT, nftables.ChainHookOutput, -105, redirect)
	// With the node's address as its source, a connection takes the path that the health checks have tested.
	chain("masquerade_redirected", nftables.ChainTypeNAT, nftables.ChainHookPostrouting, 95, translatedTo(r.ready, current, &expr.Masq{}))
	// A new connection that reuses a source port is tracked as the old one until a sweep forgets that. Its SYN is then retransmitted.
	delay := trackedTo(service, r.failed, current, append(syn(), &expr.Verdict{Kind: expr.VerdictDrop})...)
	chain("delay_pods", nftables.ChainTypeFilter, nftables.ChainHookPrerouting, -155, delay)
	chain("delay_local", nftables.ChainTypeFilter, nftables.ChainHookOutput, -155, delay)
	reject := &expr.Reject{Type: unix.NFT_REJECT_TCP_RST}
	// A reset for a packet from a bridge is not translated back, so pods' packets are rejected while they still have the Service's address.
	pods := trackedTo(service, r.failed, current, reject)
	if len(r.ready) == 0 { // this set is never filled, so nothing matches; a kernel that cannot reject here refuses it before any failure
		pods = [][]expr.Any{append(to(service, current), reject)}
	}
	chain("reset_pods", nftables.ChainTypeFilter, nftables.ChainHookPrerouting, -150, pods)
	chain("reset_output", nftables.ChainTypeFilter, nftables.ChainHookOutput, -10, translatedTo(r.failed, current, reject))
	// IPVS changes a connection's reply address without marking it as translated, so the previous chain misses its connections.
	chain("reset_ipvs", nftables.ChainTypeFilter, nftables.ChainHookOutput, -150,
		trackedTo(service, r.failed, current, append(translated(false), reject)...))
	chain("untracked", nftables.ChainTypeFilter, nftables.ChainHookOutput, *nftables.ChainPriorityRaw, [][]expr.Any{untrackProbes(service)})
	return c.Flush()
}

// renewTable extends the lifetime of the rules that were last written. It fails if the table is gone, or has other rules.
func renewTable(service netip.AddrPort, r routes) error {
	var c nftables.Conn
	if err := fill(&c, setOf(service, r), addresses(service, r)); err != nil {
		return err
	}
	return c.Flush()
}

// setOf returns the set that keeps the rules for these routes alive. Its name depends on them, so that filling it cannot revive the
// rules for other routes, which loading a saved ruleset puts back.
func setOf(service netip.AddrPort, r routes) *nftables.Set {
	name := fmt.Sprintf("routes_%08x", crc32.ChecksumIEEE(fmt.Append(nil, service, r.ready, r.failed)))
	return &nftables.Set{Table: tableOf(service), Name: name, KeyType: familyOf(service.Addr()).key, HasTimeout: true}
}

func fill(c *nftables.Conn, set *nftables.Set, with []netip.Addr) (err error) {
	c.FlushSet(set)
	for _, a := range with {
		err = errors.Join(err, c.SetAddElements(set, []nftables.SetElement{{Key: a.AsSlice(), Timeout: lifetime}}))
	}
	return err
}

func deleteTable(service netip.AddrPort) error {
	var c nftables.Conn
	c.DelTable(c.AddTable(tableOf(service)))
	return c.Flush()
}

// addresses are the destinations that the rules match.
func addresses(service netip.AddrPort, r routes) (all []netip.Addr) {
	for _, at := range slices.Concat(r.ready, r.failed) {
		all = append(all, at.Addr(), service.Addr())
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

// redirects spread new connections evenly: each rule takes its share of those that the rules before it have left.
func redirects(service netip.AddrPort, ready []netip.AddrPort, current *nftables.Set) (rules [][]expr.Any) {
	for i, at := range ready {
		rules = append(rules, append(to(service, current),
			&expr.Numgen{Register: 1, Type: unix.NFT_NG_RANDOM, Modulus: uint32(len(ready) - i)}, is(make([]byte, 4)),
			&expr.Immediate{Register: 1, Data: at.Addr().AsSlice()}, &expr.Immediate{Register: 2, Data: port(at)},
			&expr.NAT{Type: expr.NATTypeDestNAT, Family: uint32(familyOf(at.Addr()).table), RegAddrMin: 1, RegProtoMin: 2}))
	}
	return rules
}

// translatedTo applies an action to packets that a Service has sent to these servers. Direct connections, such as the health checks,
// do not match.
func translatedTo(servers []netip.AddrPort, current *nftables.Set, action expr.Any) (rules [][]expr.Any) {
	for _, at := range servers {
		rules = append(rules, slices.Concat(to(at, current), translated(true), []expr.Any{action}))
	}
	return rules
}

// translated matches packets by whether a NAT rule has changed the destination of their connection.
func translated(want bool) []expr.Any {
	op := expr.CmpOpEq
	if want {
		op = expr.CmpOpNeq
	}
	return []expr.Any{&expr.Ct{Register: 1, Key: expr.CtKeySTATUS},
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 4, Mask: binary.NativeEndian.AppendUint32(nil, dstNAT), Xor: make([]byte, 4)},
		&expr.Cmp{Register: 1, Op: op, Data: make([]byte, 4)}}
}

// trackedTo applies an action to untranslated packets to the Service whose connection goes to one of these servers.
func trackedTo(service netip.AddrPort, servers []netip.AddrPort, current *nftables.Set, action ...expr.Any) (rules [][]expr.Any) {
	for _, at := range servers {
		rules = append(rules, slices.Concat(to(service, current),
			[]expr.Any{&expr.Ct{Register: 1, Key: expr.CtKeySRC, Direction: expr.CtDirReply}, is(at.Addr().AsSlice())}, action))
	}
	return rules
}

// syn matches TCP segments that open a connection.
func syn() []expr.Any {
	const flagsOffset, flagSYN = 13, 0x02
	return []expr.Any{load(expr.PayloadBaseTransportHeader, flagsOffset, 1),
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 1, Mask: []byte{flagSYN}, Xor: []byte{0}}, is([]byte{flagSYN})}
}

// untrackProbes exempts this process's probes from connection tracking, which would give them another source port.
func untrackProbes(service netip.AddrPort) []expr.Any {
	address := service.Addr().AsSlice()
	return []expr.Any{load(expr.PayloadBaseNetworkHeader, familyOf(service.Addr()).source, len(address)), is(address),
		&expr.Meta{Register: 1, Key: expr.MetaKeySKUID}, is(binary.NativeEndian.AppendUint32(nil, uint32(os.Geteuid()))),
		&expr.Meta{Register: 1, Key: expr.MetaKeyL4PROTO}, is([]byte{unix.IPPROTO_TCP}),
		load(expr.PayloadBaseTransportHeader, 0, 2), is(port(service)), &expr.Notrack{}}
}

// to matches TCP packets to a destination, until its address expires from the set.
func to(at netip.AddrPort, current *nftables.Set) []expr.Any {
	address := at.Addr().AsSlice()
	return []expr.Any{load(expr.PayloadBaseNetworkHeader, familyOf(at.Addr()).destination, len(address)), is(address),
		&expr.Lookup{SourceRegister: 1, SetName: current.Name, SetID: current.ID},
		&expr.Meta{Register: 1, Key: expr.MetaKeyL4PROTO}, is([]byte{unix.IPPROTO_TCP}),
		load(expr.PayloadBaseTransportHeader, 2, 2), is(port(at))}
}

func load(header expr.PayloadBase, offset uint32, length int) expr.Any {
	return &expr.Payload{DestRegister: 1, Base: header, Offset: offset, Len: uint32(length)}
}

func is(value []byte) expr.Any { return &expr.Cmp{Register: 1, Op: expr.CmpOpEq, Data: value} }

func port(at netip.AddrPort) []byte { return binary.BigEndian.AppendUint16(nil, at.Port()) }
