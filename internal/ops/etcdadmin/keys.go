package etcdadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// KeyHosts returns the hosts that have all the keys needed to restore a snapshot elsewhere: those that encrypt its Secrets, and
// those that signed the tokens and certificates in use. The files are pki.SharedPaths.
func (g *Guard) KeyHosts() []model.HostID {
	return lists.Where(g.Seen.Have.IDs(), func(id model.HostID) bool { return g.Seen.Have.Hosts[id].Keys.Is(model.SharedKeys) })
}

// Bundle collects everything besides etcd's data that a restore onto new machines needs. What cannot be read is listed in
// Missing, because the keys alone are still worth saving.
func (g *Guard) Bundle(ctx context.Context) (*files.Bundle, error) {
	if err := g.noKeys(); err != nil {
		return nil, err
	}
	var hosts []files.Host
	var missing []string
	for _, v := range []model.Component{model.APIServer, model.Etcd} {
		candidates := g.hostsWith(v)
		if slices.ContainsFunc(hosts, func(h files.Host) bool { return slices.Contains(candidates, model.HostID(h.Name)) }) ||
			v == model.Etcd && len(candidates) == 0 {
			continue
		}
		if h, err := g.readFirst(ctx, candidates); err != nil {
			missing = append(missing, fmt.Sprintf("the configuration files of %s: %v", v, err))
		} else {
			hosts = append(hosts, h)
		}
	}
	goal := g.Seen.Goal
	b := files.Collect(*g.Seen.Shared, goal.Layout, hosts...)
	b.Missing, b.ClusterFile, b.Attachments = append(b.Missing, missing...), goal.Applied(), goal.Attachments()
	b.Kubeadm = g.kubeadmConfiguration(ctx)
	return b, ctx.Err()
}

// hostsWith returns the reachable hosts on which a component is installed, beginning with those on which it runs.
func (g *Guard) hostsWith(v model.Component) []model.HostID {
	ids := lists.Where(g.Seen.LoggedIn(), func(id model.HostID) bool {
		return g.Hosts[id] != nil && g.Seen.Have.Hosts[id].Components[v].Disk.Or("") != ""
	})
	running := lists.Where(ids, func(id model.HostID) bool { h := g.Seen.Have.Hosts[id]; return h.Runs(v) })
	return slices.Concat(running, lists.Without(ids, running))
}

// readFirst reads the configuration of the first host that responds.
func (g *Guard) readFirst(ctx context.Context, ids []model.HostID) (h files.Host, err error) {
	err = errors.New("no host that runs it is reachable")
	for _, id := range ids {
		if h, err = files.ReadHost(ctx, g.Hosts[id], g.Seen.Goal.LayoutOn(id)); err == nil {
			node := g.Seen.Goal.Host(id).Node
			h.Address, h.SecondAddress = node.Address, node.SecondAddress
			break
		}
	}
	return h, err
}

// kubeadmConfiguration returns kubeadm's ClusterConfiguration, or nil if there is none or no API server responds. The snapshot
// has it too, but encrypted if the cluster encrypts ConfigMaps.
func (g *Guard) kubeadmConfiguration(ctx context.Context) []byte {
	if g.API == nil {
		return nil
	}
	ctx, cancel := limits.With(ctx, 2*limits.Query)
	defer cancel()
	c, err := g.API(ctx, g.Seen)
	if err != nil {
		return nil
	}
	text, _ := c.KubeadmConfiguration(ctx)
	return text
}
