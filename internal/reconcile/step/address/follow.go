package address

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/endpoint"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/render/addon"
)

// FollowMove gives an adopted host the new addresses of other hosts, in its hosts file and in the configuration of its API clients. Its
// lists of etcd members and API servers are left to run.Step.
type FollowMove struct {
	precond.Host
	failed string // see model.Host.SearchFailed
}

func (s FollowMove) About() plan.About {
	why := "a component restarts only if it uses one to reach the API"
	if s.failed != "" {
		why = "the search failed (" + s.failed + "), so there may be none; " + why
	}
	return plan.About{Kind: "follow-move", Host: s.ID, Title: "replace previous addresses in /etc/hosts and kubeconfigs", Why: why}
}

func (s FollowMove) Need(c model.Cluster) error { return s.Reach(c) }

func (s FollowMove) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.StaleAddresses, h.SearchFailed = false, "" })
}

// Interim implements plan.Step. Only components that cannot reach the API restart.
func (s FollowMove) Interim(*model.Cluster) {}

func (s FollowMove) Do(ctx context.Context, e remote.Env) error {
	h, err := e.Desired(s.ID)
	if err != nil {
		return err
	}
	return replaceAddresses(ctx, e, e.Goal.Moves, h.Unrendered(goal.APIClients...), "", "")
}

// RestartNetwork is the first half of FinishMove, for a node whose move cannot be finished until another host is back.
type RestartNetwork struct{ FinishMove }

func (s RestartNetwork) About() plan.About {
	return plan.About{Kind: "restart-network", Host: s.ID, Title: "restart kube-proxy and node-critical DaemonSet pods on the host network",
		Why: "its address has changed"}
}

func (s RestartNetwork) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Move.NetworkRestarted = h.Move.Active() })
}

func (s RestartNetwork) Do(ctx context.Context, e remote.Env) error {
	if err := s.restartNetwork(ctx, e); err != nil {
		return err
	}
	_, err := remote.Sh(ctx, e, "record the restart", `echo restarted >>"$1"`, e.Goal.Layout.Own.Move)
	return err
}

// FollowRule proposes FollowMove, unless BeginMove is about to do the same, and RestartNetwork.
func FollowRule(have, want model.Cluster) (out []plan.Step) {
	for _, id := range want.Order() {
		h, at := have.At(id), precond.HostOf(want, id)
		if h.StaleAddresses && !h.Move.Pending() {
			out = append(out, FollowMove{at, h.SearchFailed})
		}
		if h.Move.Begun && !h.Move.NetworkRestarted && at.Want.Roles.Node() && canMove(have, want, id) != nil {
			out = append(out, RestartNetwork{FinishMove{at, h.Move, settled(h, at.Want)}})
		}
	}
	return out
}

// Outdate implements plan.Outdating. The goal has a host at its previous address until its move begins.
func (s BeginMove) Outdate(c *model.Cluster) {
	m, outdated := s.move, model.PreviousAddressListed()
	edit := func(hosts model.HostSet, change func(*model.Host)) {
		for _, other := range hosts.List() {
			c.Edit(other, change)
		}
	}
	left := func(h *model.Host, v model.Component, servers model.HostSet) model.HostSet {
		h.Components[v].Disk, h.Components[v].Running = outdated, outdated
		return servers.Without(model.SetOf(s.ID)).With(model.HostID(m.From.String()))
	}
	edit(m.Followers.Balancers, func(h *model.Host) {
		if lb := &h.Components[model.Balancer]; h.Runs(model.Balancer) {
			lb.Disk, lb.Running = model.Is(model.Older).Because("an etcd member has moved"), model.Is(model.Older)
		}
	})
	edit(m.Followers.Files, func(h *model.Host) { h.StaleAddresses = true })
	edit(m.Followers.Members, func(h *model.Host) { h.Components[model.Etcd].Disk = outdated })
	edit(m.Followers.APIServers, func(h *model.Host) {
		if h.Runs(model.APIServer) {
			h.EtcdVia = model.Is(model.Route{Kind: model.EachDirectly, Backends: left(h, model.APIServer, h.EtcdServers())})
		}
	})
	edit(m.Followers.Proxies, func(h *model.Host) {
		if h.Runs(model.Nginx) {
			h.Backends = model.Is(left(h, model.Nginx, h.Backends.Or(model.HostSet{})))
		}
	})
	if m.Followers.Kubeadm {
		c.Addons[addon.AddonKubeadm] = model.Valid(model.Older).Because("lacks the new addresses")
	}
	if m.Followers.Published { // any other server would count as an endpoint that must keep working
		c.Published.ClusterInfo, c.Published.KubeadmConfig = model.Is(""), model.Is("")
	}
}

// canMove requires that all hosts can follow a server. A worker's address is only in hosts files, so its move does not wait for any that
// cannot.
func canMove(have, want model.Cluster, id model.HostID) error {
	if !want.Origins.Adopted() || !precond.IsServer(want.At(id)) {
		return nil
	}
	for _, other := range want.Order() {
		if err := precond.HostOf(want, other).Reach(have); err != nil {
			return fmt.Errorf("%s may still use the previous address: %w", other, err)
		}
	}
	return nil
}

// adoptedFollow requires that no adopted configuration has a host's previous address. Without the record of the move, nothing would
// tell whose address that was.
func adoptedFollow(have, want model.Cluster, id model.HostID) error {
	if err := canMove(have, want, id); err != nil {
		return err
	}
	for _, other := range want.Order() {
		switch h := have.At(other); {
		case h.SearchFailed != "" && h.LeftOut == "":
			return fmt.Errorf("the search for previous addresses in the files on %s failed: %s", other, h.SearchFailed)
		case h.StaleAddresses && h.LeftOut == "":
			return fmt.Errorf("%s still has a previous address in its files", other)
		}
	}
	return canFinishMove(have, want, id)
}

// canFinishMove requires that the lists of servers have a server's new address.
func canFinishMove(have, want model.Cluster, id model.HostID) error {
	if !want.Origins.Adopted() || !precond.IsServer(want.At(id)) {
		return nil
	}
	for _, other := range want.Order() {
		if !listsCurrent(have.At(other), want.At(other)) {
			return fmt.Errorf("the API server, etcd member or load balancer on %s may still list the previous address", other)
		}
	}
	switch {
	case !model.Same(have.Addons[addon.AddonKubeadm], want.Addons[addon.AddonKubeadm]):
		return errors.New("kubeadm's configuration does not have the new address yet")
	case len(endpoint.ProxyRule(have, want)) > 0:
		return errors.New("kube-proxy still uses the previous address")
	}
	return nil
}

// listsCurrent reports whether the components that list servers are as desired on a host.
func listsCurrent(have, want *model.Host) bool {
	for _, v := range []model.Component{model.Etcd, model.APIServer, model.Nginx} {
		if want.Components[v].Disk.Or("") != "" && !run.Fits(have, want, v) {
			return false
		}
	}
	return true
}
