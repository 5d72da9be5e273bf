package component

import (
	"net/netip"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
)

// podFailover reports whether quorate-lb keeps connections to the kubernetes Service away from failed API servers. That takes a second
// server, and addresses of the Service's IP family. On an old host it would break kube-proxy: before Linux 4.18, nftables and iptables
// cannot both do NAT.
func (c Inputs) podFailover() bool {
	if c.OldHost {
		return false
	}
	wanted, at := c.Spec.LoadBalancer.PodFailover, c.Spec.Network.APIService()
	return (wanted == nil || *wanted) && len(c.APIServers) > 1 && !slices.ContainsFunc(c.APIServers, func(n topology.Node) bool {
		address, err := netip.ParseAddr(n.Address)
		return err != nil || address.BitLen() != at.Addr().BitLen()
	})
}

// failover is the unit of quorate-lb's second process, and the lines with which the first one's unit starts it.
type failover struct {
	files         []service.File
	wants, reload []string
}

// failoverOf renders the failover unit, for all but old hosts. The process exits at once if the configuration names no Service, so a
// reload both starts and stops it. The unit is separate so that the process that accepts connections needs no capabilities, and no
// restart to get them.
func failoverOf(in Inputs, root layout.Layout, binary string) failover {
	if !isNode(in.Self) || in.OldHost {
		return failover{}
	}
	first, second, user := root.Service(model.Balancer), path.Base(root.Balancer.Failover), root.User(model.Balancer)
	unit := strings.Join(slices.Concat([]string{
		"[Unit]",
		"Description=Failover of this node's connections to the kubernetes Service",
		"X-Quorate=" + in.Cluster,
		"PartOf=" + first,
		"StartLimitIntervalSec=0",
		"",
		"[Service]",
		"User=" + user,
		"Group=" + user,
		"ExecStart=" + binary + " -config " + root.Balancer.Config + " -failover",
		"Restart=on-failure",
		"RestartSec=1s",
		"TimeoutStopSec=5s",
	}, binds(nil, "CAP_NET_ADMIN", "CAP_NET_RAW"), sandbox, []string{""}), "\n")
	return failover{files: []service.File{{File: host.File{Path: root.Balancer.Failover, Content: []byte(unit)}}},
		wants: []string{"Wants=" + second}, reload: []string{"ExecReload=-+/bin/systemctl restart --no-block " + second}}
}
