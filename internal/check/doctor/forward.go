package doctor

import (
	_ "embed"
	"fmt"
	"net/netip"
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed forward.sh
var forwardText string

// acceptsPods matches the chains and interfaces of network plugins, and rules that accept everything.
var acceptsPods = regexp.MustCompile(`(?im)cali|cilium|flannel|weave|kube-router|antrea|cni0|^-A (FORWARD|DOCKER-USER) -j ACCEPT`)

// forwardPolicies reports a policy only where pod traffic is lost, because rules that are not recognized here may accept it.
func (s *Seen) forwardPolicies(found say) {
	lost := func(id model.HostID) bool {
		return s.lost(id, func(l podnetwork.Loss) bool { return l.TimedOut || l.Inbound })
	}
	for _, id := range lists.Where(s.LoggedIn(), lost) {
		pods, known := lists.Find(spec.Ranges(s.Goal.File.Spec.Network.PodCIDR), func(p netip.Prefix) bool { return p.Addr().Is4() })
		for n := 0; known; n++ {
			add, rules, _ := strings.Cut(s.hosts[id].Text(fmt.Sprint("forward ", n)), "\n")
			if add == "" {
				break
			}
			if acceptsPods.MatchString(rules) || strings.Contains(rules, pods.String()) {
				continue
			}
			where, commands := strings.Fields(add)[0], "`%[1]s -s %[2]s -j ACCEPT` and `%[1]s -d %[2]s -j ACCEPT`"
			if chain, is := strings.CutPrefix(add, "nft add rule "); is {
				where, commands = "the nftables chain "+chain, "`%[1]s ip saddr %[2]s accept` and `%[1]s ip daddr %[2]s accept`"
			}
			found(id, "run "+fmt.Sprintf(commands, add, pods)+", and make these rules persistent",
				"the FORWARD policy of %s is DROP, and no rule appears to accept pod traffic", where)
			break // iptables and iptables-legacy may be the same program
		}
	}
}
