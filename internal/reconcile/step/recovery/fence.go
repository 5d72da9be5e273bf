package recovery

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/nodes"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// Unfence lets hosts that a recovery fenced off reach a host's etcd again, once nothing of the old cluster is left on them.
type Unfence struct {
	precond.Host
	Who model.HostSet
}

func (s Unfence) About() plan.About {
	return plan.About{Kind: "unfence", Host: s.ID, Title: "unblock " + s.Who.String() + " from reaching its etcd",
		Why: "blocked since a recovery; no old data remains there"}
}

func (s Unfence) Need(c model.Cluster) error {
	if err := s.Reach(c); err != nil {
		return err
	}
	for _, id := range s.Who.List() {
		if !precond.Harmless(c, id) {
			return fmt.Errorf("%s may still hold data from the old etcd cluster", id)
		}
	}
	return nil
}

func (s Unfence) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) { h.Etcd.Fenced = h.Etcd.Fenced.Without(s.Who) })
}

// Interim implements plan.Step. The fence is replaced atomically.
func (s Unfence) Interim(*model.Cluster) {}

func (s Unfence) Do(ctx context.Context, e remote.Env) error {
	var left []string
	for id, addresses := range e.Fence {
		if !s.Who.Has(id) {
			left = append(left, addresses...)
		}
	}
	return writeFence(ctx, e, left)
}

// putFenceUnit returns a script that has the fence loaded at every boot, before whatever starts etcd. Adopted units do not load it.
func putFenceUnit(at layout.Layout) string {
	return `cat >$AT_FENCE_UNIT <<END
[Unit]
Description=Firewall rules against the hosts of a superseded etcd cluster
After=nftables.service firewalld.service
Before=$UNIT_ETCD.service $UNIT_KUBELET.service

[Service]
Type=oneshot
ExecStart=/bin/sh -c '` + etcd.RaiseFence(at.Own.Fence) + `'

[Install]
WantedBy=multi-user.target
END
chmod 644 $AT_FENCE_UNIT
systemctl enable -q --no-reload $AT_FENCE_UNIT
sync $AT_FENCE_UNIT $AT_UNITS/multi-user.target.wants
`
}

//go:embed fenceiptables.sh
var fenceIptables string

// putFenceScript returns a script that installs the fence on its standard input.
func putFenceScript(at layout.Layout) string {
	return "set -eu\n" + at.Script(host.OldHost+service.Iptables+fenceIptables+putFenceUnit(at)) + etcd.PutFence(at.Own.Fence)
}

// writeFence blocks the addresses from reaching the host's etcd. An empty list removes the fence.
func writeFence(ctx context.Context, e remote.Env, addresses []string) error {
	at := e.Goal.Layout
	script := host.Script{What: "remove the etcd firewall rules", Text: "set -eu\n" + at.Script(nodes.DropFenceUnit) + etcd.DropFence(at.Own)}
	if len(addresses) > 0 {
		script = host.Script{What: "add the etcd firewall rules", Text: putFenceScript(at),
			Stdin: strings.NewReader(etcd.Fence(at.Etcd, addresses))}
	}
	_, err := host.Output(ctx, e.Host, script)
	return remote.WithStderr(err)
}

// PutFence fences off all other hosts of the old cluster from the survivor's etcd, since unreachable ones may come back at any time.
type PutFence struct{ recovered }

func (s PutFence) About() plan.About {
	return plan.About{Kind: "fence", Host: s.ID, Title: "block " + s.Recovery.Others.String() + " from reaching its etcd",
		Why: "they may hold data from the old etcd cluster"}
}

// Need implements plan.Step. The survivor's old etcd must be stopped, because the fence would cut it off from its peers.
func (s PutFence) Need(c model.Cluster) error {
	if err := s.chosen(c); err != nil {
		return err
	}
	if e := c.Hosts[s.ID]; !e.Etcd.Recovery.InPlace && !(e.Etcd.Recovery.Staged && e.Components[model.Etcd].Running.Is("")) {
		return errors.New("the new data is not ready yet, or its old etcd is still running")
	}
	return nil
}

// fenced reports whether the survivor's fence is in place, or is not supported there.
func (s recovered) fenced(e model.EtcdState) bool {
	return e.Recovery.Unfenced || s.Recovery.Others.Without(e.Fenced).IsEmpty()
}

func (s PutFence) Effect(c *model.Cluster) {
	c.Edit(s.ID, func(h *model.Host) {
		if !s.fenced(h.Etcd) {
			h.Etcd.Fenced = h.Etcd.Fenced.With(s.Recovery.Others.List()...)
		}
	})
}

func (s PutFence) Interim(*model.Cluster) {}

// Do implements Action. If the host cannot filter packets, it warns and continues, rather than leave the cluster without etcd.
func (s PutFence) Do(ctx context.Context, e remote.Env) error {
	addresses := slices.Clone(e.Recovery.Outside)
	for _, more := range e.Fence {
		addresses = append(addresses, more...)
	}
	err := writeFence(ctx, e, addresses)
	if err == nil || errors.Is(err, host.ErrUnreachable) || ctx.Err() != nil {
		return err
	}
	e.Say("could not block the old hosts from reaching the new etcd (%v): keep any that are powered off that way until you can run apply "+
		"right after they start", err)
	_, err = remote.Sh(ctx, e, "record that nft does not work", `install -D -m 0644 /dev/null "$1"`, e.Goal.Layout.Own.Unfenced)
	return err
}

// UnfenceRule proposes lifting the fence for hosts that have become harmless.
func UnfenceRule(have, _ model.Cluster) (out []plan.Step) {
	for _, at := range have.Critical() {
		who := lists.Where(have.Hosts[at].Etcd.Fenced.List(), func(id model.HostID) bool { return precond.Harmless(have, id) })
		if len(who) > 0 && have.Hosts[at].Up() {
			out = append(out, Unfence{precond.On(at, &model.Host{}), model.SetOf(who...)})
		}
	}
	return out
}
