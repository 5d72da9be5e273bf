package lab

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math/bits"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// unreachableMetric is higher than that of any real route. The unreachable route therefore applies only when the bridge is down or gone,
// and keeps packets for lab hosts from leaving the machine.
const unreachableMetric = "4294967290"

// plugNetwork creates the lab's bridge, its unreachable route and its packet filter.
func (l *Lab) plugNetwork(ctx context.Context) error {
	bridge := bridgeName(l.Subnet)
	// A bridge without a fixed MAC address adopts that of a port, and the hosts would have to relearn it whenever a port comes or goes.
	mac := fmt.Sprintf("02:71:6c:61:62:%02x", l.Subnet)
	commands := [][]string{
		{"route", "add", "unreachable", l.Prefix().String(), "metric", unreachableMetric},
		{"link", "add", bridge, "address", mac, "type", "bridge", "mcast_snooping", "0"},
		{"address", "add", l.Gateway().String() + "/24", "dev", bridge},
		{"address", "add", l.backDoor().String() + "/24", "dev", bridge},
		{"link", "set", bridge, "up"},
	}
	if l.hasIPv6() {
		commands = append(commands, []string{"route", "replace", "unreachable", subnetPrefix6(l.Subnet), "metric", unreachableMetric},
			[]string{"address", "add", six(l.Gateway()).String() + "/64", "dev", bridge, "nodad"})
	}
	for _, args := range commands {
		if _, err := run(ctx, nil, "ip", args...); err != nil {
			return fmt.Errorf("create bridge %s: %w", bridge, err)
		}
	}
	if _, err := run(ctx, strings.NewReader(l.packetFilter()), "nft", "-f", "-"); err != nil {
		return fmt.Errorf("create the packet filter for %s: %w", bridge, err)
	}
	return nil
}

// packetFilter returns the nftables rules that isolate the lab. Nothing is forwarded in or out, even if the machine forwards packets;
// hosts reach the machine only at its lab addresses, and cannot use it for DNS. Cuts drop packets on the bridge, so that they look like
// silent packet loss rather than a link that went down. Only SSH from the backDoor address still passes.
func (l *Lab) packetFilter() string {
	return fmt.Sprintf(`
table inet %[1]s {
	chain forward {
		type filter hook forward priority -300; policy accept;
		iifname %[2]q oifname != %[2]q drop
		oifname %[2]q iifname != %[2]q drop
	}
	chain input {
		type filter hook input priority -300; policy accept;
		iifname %[2]q icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept
		iifname %[2]q ip6 daddr != %[5]s drop
		iifname %[2]q ip daddr != { %[3]s, %[4]s } drop
		iifname %[2]q udp dport 53 reject
		iifname %[2]q tcp dport 53 reject with tcp reset
	}
}
table bridge %[1]s {
	set cut { type ifname; }
	set cutports { type ifname . inet_service; }
	chain from {
		type filter hook prerouting priority -300; policy accept;
		arp daddr ip %[4]s accept
		ip daddr %[4]s tcp sport 22 accept
		iifname @cut drop
		iifname . tcp dport @cutports drop
		iifname . tcp sport @cutports drop
	}
	chain to {
		type filter hook postrouting priority 300; policy accept;
		arp saddr ip %[4]s accept
		ip saddr %[4]s tcp dport 22 accept
		oifname @cut drop
		oifname . tcp dport @cutports drop
		oifname . tcp sport @cutports drop
	}
}
`, tableName(l.Name), bridgeName(l.Subnet), l.Gateway(), l.backDoor(), six(l.Gateway()))
}

// unplugNetwork undoes plugNetwork, and ignores whatever is already gone.
func unplugNetwork(ctx context.Context, name string, subnet int) error {
	err := errors.Join(deleteTables(ctx, tableName(name)), deleteLink(ctx, bridgeName(subnet)))
	deleteRoutes(ctx, subnet)
	return err
}

// deleteRoutes removes the unreachable routes. The IPv4 one goes last, because Clean finds them by it.
func deleteRoutes(ctx context.Context, subnet int) (err error) {
	for _, to := range []string{subnetPrefix6(subnet), subnetPrefix(subnet).String()} {
		_, err = run(ctx, nil, "ip", "route", "del", "unreachable", to, "metric", unreachableMetric)
	}
	return err
}

func deleteLink(ctx context.Context, link string) error {
	if _, err := net.InterfaceByName(link); err != nil {
		return nil
	}
	_, err := run(ctx, nil, "ip", "link", "del", link)
	if _, gone := net.InterfaceByName(link); gone != nil {
		return nil // it disappeared in the meantime
	}
	return err
}

func deleteTables(ctx context.Context, name string) error {
	tables, err := labTables(ctx)
	if err != nil {
		return err
	}
	for _, t := range tables {
		if t.Name == name {
			if _, err := run(ctx, nil, "nft", "delete", "table", t.Family, t.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

type nftTable struct{ Family, Name string }

func labTables(ctx context.Context) ([]nftTable, error) {
	out, err := run(ctx, nil, "nft", "-j", "list", "tables")
	if err != nil {
		return nil, err
	}
	var list struct {
		Nftables []struct{ Table *nftTable }
	}
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		return nil, fmt.Errorf("read the list of nftables tables: %w", err)
	}
	var tables []nftTable
	for _, item := range list.Nftables {
		if item.Table != nil && strings.HasPrefix(item.Table.Name, tablePrefix) {
			tables = append(tables, *item.Table)
		}
	}
	return tables, nil
}

// takenPrefixes returns the networks in which this machine has addresses, or to which it has routes. Routes wider than /16, such as
// 10.0.0.0/8 through a VPN, do not count: a lab's /24 overrides part of them while it exists.
func takenPrefixes() ([]netip.Prefix, error) {
	var taken []netip.Prefix
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list addresses: %w", err)
	}
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Is4() {
			taken = append(taken, p.Masked())
		}
	}
	f, err := os.Open("/proc/net/route")
	if err != nil {
		return nil, fmt.Errorf("list routes: %w", err)
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		cols := strings.Fields(lines.Text()) // Iface Destination Gateway Flags RefCnt Use Metric Mask …
		if len(cols) < 8 {
			continue
		}
		dest, err1 := hex.DecodeString(cols[1])
		mask, err2 := hex.DecodeString(cols[7])
		if err1 != nil || err2 != nil || len(dest) != 4 || len(mask) != 4 {
			continue // the header line
		}
		// Both are printed as little-endian numbers.
		slices.Reverse(dest)
		if length := bits.OnesCount32(binary.LittleEndian.Uint32(mask)); length >= 16 {
			taken = append(taken, netip.PrefixFrom(netip.AddrFrom4([4]byte(dest)), length))
		}
	}
	return taken, nil
}
