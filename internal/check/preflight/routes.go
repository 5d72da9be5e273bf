package preflight

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/finding"
)

// wrongSource reports a new etcd host that connects to its peers from the wrong address. etcd rejects a peer whose source address is not
// in its certificate.
func wrongSource(t Target, from map[string]string, all []Target, o Options) finding.List {
	for _, p := range all {
		if source := from[p.Address+":"+o.Layout.Etcd.PeerPort]; source != "" && source != t.Address && t.New {
			return finding.List{{Check: "cards", Level: finding.Error,
				Problem: fmt.Sprintf("connections to %s come from %s, but etcd accepts this peer only from %s", p.ID, source, t.Address),
				Fix:     fmt.Sprintf("set internalAddress: %s, or set the source address of that route to %s", source, t.Address)}}
		}
	}
	return nil
}

// behindNAT reports a new host that appears to be behind NAT. Such a node would join, but logs, exec and traffic to its pods would fail.
func behindNAT(t Target, h Host, all []Target, silent [][]string, o Options) finding.List {
	var tried []model.HostID
	for i, p := range all {
		if p.ID == t.ID || !p.Roles.Has(model.ControlPlane) || p.Away != "" {
			continue
		}
		if !slices.Contains(silent[i], t.Address+":"+o.Layout.Kubelet.Port) &&
			!slices.Contains(silent[i], t.Address+":"+o.Layout.Etcd.ClientPort) {
			return nil
		}
		tried = append(tried, p.ID)
	}
	if !t.Translated || !t.New || len(tried) == 0 || len(h.firewalls) > 0 {
		return nil
	}
	return finding.List{{Check: "nat", Level: finding.Error,
		Problem: fmt.Sprintf("%s cannot connect to this host at %s; it may be behind NAT", plan.Hosts(tried), t.Address),
		Fix:     "set its internalAddress to one of its own addresses that all hosts can reach, such as a VPN address"}}
}
