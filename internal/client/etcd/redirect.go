package etcd

import (
	_ "embed"
	"fmt"
	"net/netip"
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
)

// Only etcd itself can change a peer URL, and only with quorum. Once most members have new addresses, each therefore redirects its
// connections from the listed addresses to the new ones, until the list is updated. The redirect does not survive a reboot.

// RemoveRedirect is a shell script that removes the redirect. It needs the layout's variables. Open connections stay redirected, and
// etcd would take minutes to notice that they have lost their route. So they are closed first; where the kernel cannot, the route remains.
//
//go:embed removeredirect.sh
var RemoveRedirect string

// AddRedirect is a shell script that loads the result of Redirect from its standard input. Its arguments are the interface with the host's
// address, and the previous addresses. A connection needs a route before it is redirected, so the script adds any that are missing.
//
//go:embed addredirect.sh
var AddRedirect string

// Redirect returns the nftables script for a host with the address self. to maps previous addresses to new ones. The source address is
// set too, because a peer compares it with the certificate, and the route to a previous address may select another one.
func Redirect(at layout.Etcd, self netip.Addr, to [][2]netip.Addr) string {
	family, rules := "ip6", ""
	if self.Is4() {
		family = "ip"
	}
	var old []string
	for _, pair := range to {
		old = append(old, pair[0].String())
		rules += fmt.Sprintf("\t\t%s daddr %s tcp dport %s dnat to %s\n", family, pair[0], at.PeerPort, pair[1])
	}
	return fmt.Sprintf(`table %[1]s quorate_redirect
delete table %[1]s quorate_redirect
table %[1]s quorate_redirect {
	chain output {
		type nat hook output priority -101;
%[2]s	}
	chain postrouting {
		type nat hook postrouting priority 99;
		ct original %[1]s daddr { %[5]s } tcp dport %[3]s snat to %[4]s
	}
}
`, family, rules, at.PeerPort, self, strings.Join(old, ", "))
}

// InterimPeerURL returns a member's peer URL for the time in which another member is still listed at its address. etcd rejects a
// duplicate, but compares URLs as text. The port therefore has a leading zero, which changes nothing for connections.
func InterimPeerURL(at layout.Etcd, address string) string {
	at.PeerPort = "0" + at.PeerPort
	return at.PeerURL(address)
}

var redirectRule = regexp.MustCompile(`daddr (\S+) tcp dport \S+ dnat to \[?([^\s\]]+)`)

// ReadRedirect returns the rules in nft's listing of the redirect, each as a previous address, "=", and the new address.
func ReadRedirect(listing string) (rules []string) {
	for _, m := range redirectRule.FindAllStringSubmatch(listing, -1) {
		rules = append(rules, strings.Join(m[1:], "="))
	}
	return rules
}

// RedirectSource returns the source address in a listing of the table, or nothing if it has no rules.
func RedirectSource(listing string) string {
	_, rest, _ := strings.Cut(listing, " snat to ")
	address, _, _ := strings.Cut(rest, "\n")
	return strings.Trim(address, "[] ")
}
