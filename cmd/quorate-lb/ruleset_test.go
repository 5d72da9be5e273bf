package main

import (
	"net/http"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/lb/failover"
	"quorate.dev/quorate/internal/util/testenv"
)

// saveRuleset saves the node's rules as an administrator does for the next boot, and returns a function that loads them.
func (n *serviceNet) saveRuleset() (load func()) {
	rules := testenv.Output(n.t, n.Command(node, "nft", "list", "ruleset"))
	file := testenv.WriteFile(n.t, n.t.TempDir()+"/nftables.conf", "flush ruleset\n"+string(rules), 0o600)
	return func() { n.run(node, "nft -f", file) }
}

// redirectsTo reports whether a pod's connections reach a server. Unlike reaches, it tolerates one that is refused.
func (n *serviceNet) redirectsTo(want string) bool {
	c, err := n.dial(pod, n.service.String())
	return err == nil && c.Close() == nil && n.reaches(want)
}

// Rules that were saved in standby load, and do not displace those for a failure.
func TestRulesetSavedInStandby(t *testing.T) {
	for _, service := range []string{"10.96.0.1:443", "[fd96::1]:443"} {
		t.Run(service, func(t *testing.T) {
			n := newServiceNet(t, service)
			load := n.saveRuleset()
			n.servers[cp1].Readyz.Store(http.StatusInternalServerError)
			n.until("connections reach cp2", func() bool { return n.reaches("cp2") })
			load()
			n.until("connections reach cp2 again", func() bool { return n.redirectsTo("cp2") })
		})
	}
}

// Rules that were saved during one failure load, and do not send connections to the server of the next.
func TestRulesetSavedDuringFailure(t *testing.T) {
	for _, service := range []string{"10.96.0.1:443", "[fd96::1]:443"} {
		t.Run(service, func(t *testing.T) {
			n := newServiceNet(t, service)
			n.servers[cp1].Hang()
			n.until("connections to cp1 are reset", func() bool { return strings.Contains(n.failoverTable(), "ct reply") })
			load := n.saveRuleset()
			n.servers[cp1].Wake()
			n.await(failover.Standby)
			n.servers[cp2].Readyz.Store(http.StatusInternalServerError)
			n.await(failover.Active)
			load()
			n.until("connections reach cp1", func() bool { return n.redirectsTo("cp1") })
		})
	}
}

func (n *serviceNet) failoverTable() string {
	family := map[bool]string{true: "ip", false: "ip6"}[n.service.Addr().Is4()]
	return string(testenv.Output(n.t, n.Command(node, "nft", "list", "table", family, failover.Table)))
}

// An earlier release, if it was killed, has left a chain whose name nft cannot parse.
func TestChainOfEarlierReleaseIsRemoved(t *testing.T) {
	n := newServiceNet(t, "10.96.0.1:443")
	n.check(n.second.Process.Kill())
	n.run(node, "nft --json", `{"nftables":[{"add":{"chain":{"family":"ip","table":"`+failover.Table+`","name":"redirect"}}}]}`)
	n.start(n.second.Args[len(n.second.Args)-3:]...)
	n.until("the chain is gone", func() bool { return !strings.Contains(n.failoverTable(), "chain redirect {") })
	n.saveRuleset()()
}
