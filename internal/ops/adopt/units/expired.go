package units

import (
	"context"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/adopt/offline"
	"quorate.dev/quorate/internal/util/limits"
)

// Expired reports whether any certificate that a component uses has expired.
func (c Cluster) Expired() bool {
	return slices.ContainsFunc(c.Hosts, func(h Host) bool {
		return slices.ContainsFunc(h.Certs, func(c Certificate) bool { return c.Problem == "" && h.now.After(c.Until) })
	})
}

// dropLeftovers discards failing units as leftovers, unless expired certificates could explain the failure. Even then, a kubelet or
// container runtime is kept only if its host is registered as a node.
func (c *Cluster) dropLeftovers() {
	expired := c.Expired()
	for i, h := range c.Hosts {
		node := c.isNode(h)
		c.Hosts[i].Services = slices.DeleteFunc(h.Services, func(s Service) bool {
			runsPods := slices.Contains([]string{"kubelet", "dockerd", "containerd"}, s.Component)
			return s.fails && (!expired || runsPods && !node)
		})
	}
}

// findStoppedDockershims recognizes the kubelets that use Docker by default, but have no socket to show it because either is down.
func (c *Cluster) findStoppedDockershims() {
	for i, h := range c.Hosts {
		kubelet, hasKubelet := h.Service("kubelet")
		docker, hasDocker := h.Service("dockerd")
		usesDefault := !release.NoDockershim.In(c.Version) && kubelet.flags.One("container-runtime") != "remote"
		if hasKubelet && hasDocker && usesDefault && (kubelet.fails || docker.fails) {
			c.Hosts[i].docker = true
		}
	}
}

func (c Cluster) isNode(h Host) bool {
	return slices.ContainsFunc(h.addresses, func(a string) bool { return c.Nodes[a] != "" })
}

// fromEtcd reads the nodes from etcd, bypassing a host's API server, and gets the version from the kube-apiserver binary.
func (c *Cluster) fromEtcd(ctx context.Context, h host.Host, seen Host, caKey []byte) error {
	if len(seen.etcdUnits()) > 1 { // either data directory could be another cluster's
		seen.Services = slices.DeleteFunc(slices.Clone(seen.Services), isEtcd)
	}
	kept, err := offline.Read(ctx, offline.Source{Host: h, Flag: seen.flag, CAKey: caKey})
	if err != nil {
		return err
	}
	ctx, cancel := limits.With(ctx, limits.Inspect)
	defer cancel()
	server, _ := seen.Service("kube-apiserver")
	output, err := host.Output(ctx, h, host.Script{What: "query the kube-apiserver version", Text: `"$1" --version`,
		Args: []string{server.Binary}})
	if err != nil {
		return err
	}
	c.NodesErr, c.Version, c.stored = "", strings.TrimPrefix(output, "Kubernetes "), kept.From+" on "+seen.Name
	for _, n := range kept.Nodes {
		if node := kubeapi.StatusOf(n); node.Address != "" {
			c.addNode(node)
		}
	}
	return nil
}
