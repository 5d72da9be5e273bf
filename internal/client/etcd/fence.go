package etcd

import (
	"net/netip"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/lists"
)

// FenceTable is the nftables table of the fence.
const FenceTable = "inet quorate_etcd"

// PutFence returns a shell script that stores its standard input as the fence at a path, and loads it.
func PutFence(path string) string {
	return `f=` + path + `; mkdir -p "${f%/*}"; rm -f "$f.new"; cat >"$f.new"; nft -c -f "$f.new"; sync "$f.new"; mv -T "$f.new" "$f"; sync "${f%/*}"; nft -f "$f"
`
}

// RaiseFence returns a shell command that loads the fence at a path.
func RaiseFence(path string) string { return `test ! -e ` + path + ` || nft -f ` + path }

// DropFence returns a shell script that removes a host's fence, and any record that it could not be loaded.
func DropFence(at layout.Own) string {
	return `rm -f ` + at.Fence + ` ` + at.Unfenced + `; nft delete table ` + FenceTable + ` 2>/dev/null || true
`
}

// Fence returns an nftables script that blocks some addresses from a host's etcd. After a recovery, those hosts may have data from
// the old cluster and certificates that are valid for the new one, and an API server that used both clusters would corrupt both.
// Invalid addresses are skipped.
func Fence(at layout.Etcd, addresses []string) string {
	var b, in, out strings.Builder
	b.WriteString("# Written by quorate: hosts that may hold data of a superseded etcd cluster.\n")
	// Declare the table first, because deleting a missing one is an error.
	b.WriteString("table " + FenceTable + "\ndelete table " + FenceTable + "\ntable " + FenceTable + " {\n")
	ports := " tcp dport { " + at.ClientPort + ", " + at.PeerPort + " } reject with tcp reset\n"
	for _, a := range lists.Set(addresses) {
		ip, err := netip.ParseAddr(a)
		if err != nil {
			continue
		}
		family := "ip6"
		if ip.Unmap().Is4() {
			family, ip = "ip", ip.Unmap()
		}
		in.WriteString("\t\t" + family + " saddr " + ip.String() + ports)
		out.WriteString("\t\t" + family + " daddr " + ip.String() + ports)
	}
	for _, c := range []struct{ hook, rules string }{{"input", in.String()}, {"output", out.String()}} {
		b.WriteString("\tchain " + c.hook + " {\n\t\ttype filter hook " + c.hook + " priority -10;\n" + c.rules + "\t}\n")
	}
	b.WriteString("}\n")
	return b.String()
}
