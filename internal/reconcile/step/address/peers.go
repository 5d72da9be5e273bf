package address

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/membership"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

// UpdatePeer gives a member its new address in etcd's member list. It keeps its ID and its data.
type UpdatePeer struct{ precond.Host }

func (s UpdatePeer) About() plan.About {
	return plan.About{Kind: "update-peer", Host: s.ID, Title: "update its peer URL in etcd's member list", Exclusive: membership.Exclusive}
}

func (s UpdatePeer) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	if !c.Quorum("") {
		return precond.NoQuorum(c, ", so its member list cannot change")
	}
	if id := c.Displaced(s.ID); id != "" && (!c.Hosts[id].Move.Begun || c.Hosts[id].Etcd.Member.Is(model.Learner)) {
		return fmt.Errorf("the etcd member on %s has not left that address yet", id)
	}
	return swapConnected(c, s.ID)
}

func (s UpdatePeer) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Move.OldPeerURL = false })
}

func (s UpdatePeer) Interim(*model.Cluster) {}

func (s UpdatePeer) Do(ctx context.Context, e remote.Env) error {
	c, err := e.Etcd(ctx)
	if err != nil { // it is the only member
		if c, err = e.EtcdOn(ctx, s.ID); err != nil {
			return err
		}
	}
	m, found := e.Listed[s.ID]
	if !found || m.Learner {
		return fmt.Errorf("%s is not a voter on etcd's member list", s.ID)
	}
	at := e.Goal.Layout.Etcd
	if id := e.Have.Displaced(s.ID); id != "" && slices.Contains(e.Listed[id].PeerURLs, at.PeerURL(s.Want.Address)) {
		if err := c.UpdatePeer(ctx, e.Listed[id].ID, etcd.InterimPeerURL(at, e.Have.Hosts[id].Address)); err != nil {
			return err
		}
	}
	return c.UpdatePeer(ctx, m.ID, at.PeerURL(s.Want.Address))
}

// swapConnected requires that members which take each other's addresses are all running before the first is updated. From then on, the
// redirect sends new connections to the wrong member, and the connections that are open have to last until it is removed.
func swapConnected(c model.Cluster, id model.HostID) error {
	if !precond.RedirectedAway(c, id) {
		return nil
	}
	for _, other := range c.Critical() {
		if h := c.Hosts[other]; h.Roles.Has(model.EtcdHost) && precond.RedirectedAway(c, other) && !h.Etcd.Healthy.Is(true) {
			return precond.NotYet(c, other, fmt.Sprintf("the etcd member on %s, which has another member's address, is not healthy yet", other))
		}
	}
	return nil
}

// AddRedirect lets a host's member reach the others at their new addresses, while etcd has no quorum to update its member list.
type AddRedirect struct {
	precond.Host
	rules model.Set[string] // see model.Redirect
}

func (s AddRedirect) About() plan.About {
	return plan.About{Kind: "add-redirect", Host: s.ID, Title: "redirect etcd's peer traffic to the new addresses",
		Why: "with nftables, until etcd has quorum to update its member list"}
}

func (s AddRedirect) Need(c model.Cluster) error { return s.Reach(c) }

func (s AddRedirect) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Redirect = model.Redirect{Added: true, Rules: s.rules} })
}

// Interim implements plan.Step. The table is replaced atomically.
func (s AddRedirect) Interim(*model.Cluster) {}

func (s AddRedirect) Do(ctx context.Context, e remote.Env) error {
	self, err := netip.ParseAddr(s.Want.Address)
	args, to := []string{e.Goal.Host(s.ID).Inputs.Interface}, [][2]netip.Addr{}
	for _, rule := range s.rules.List() {
		from, address, _ := strings.Cut(rule, "=")
		old, errOld := netip.ParseAddr(from)
		now, errNow := netip.ParseAddr(address)
		args, to, err = append(args, from), append(to, [2]netip.Addr{old, now}), errors.Join(err, errOld, errNow)
	}
	if err != nil {
		return err
	}
	at := e.Goal.Layout
	_, err = host.Output(ctx, e.Host, host.Script{What: "redirect etcd's peer traffic", Text: at.Script("set -eu\n" + etcd.AddRedirect),
		Args: args, Stdin: strings.NewReader(etcd.Redirect(at.Etcd, self, to))})
	return remote.WithStderr(err)
}

// RemoveRedirect reverts AddRedirect.
type RemoveRedirect struct{ precond.Host }

func (s RemoveRedirect) About() plan.About {
	return plan.About{Kind: "remove-redirect", Host: s.ID, Title: "remove the redirect of etcd's peer traffic"}
}

func (s RemoveRedirect) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	if id, outdated := precond.Anyone(c, func(h model.Host) bool { return h.Move.OldPeerURL }); outdated {
		return fmt.Errorf("etcd's member list does not have the new address of %s yet", id)
	}
	return nil
}

func (s RemoveRedirect) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Redirect = model.Redirect{} })
}

func (s RemoveRedirect) Interim(*model.Cluster) {}

func (s RemoveRedirect) Do(ctx context.Context, e remote.Env) error {
	_, err := remote.Sh(ctx, e, "remove the redirect of etcd's peer traffic", e.Goal.Layout.Script(etcd.RemoveRedirect))
	return err
}

// redirects proposes adding the redirect on the members that need it, and removing it afterwards.
func redirects(have, want model.Cluster) (out []plan.Step) {
	for _, id := range want.Critical() {
		switch h := have.Hosts[id]; {
		case precond.LacksRedirect(have, id, &h):
			out = append(out, AddRedirect{precond.HostOf(want, id), have.Redirects(id)})
		case h.Redirect.Added:
			out = append(out, RemoveRedirect{precond.HostOf(want, id)})
		}
	}
	return out
}
