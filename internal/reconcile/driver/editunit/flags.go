package editunit

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// editFlags applies withFlags to a component's unit.
func editFlags(ctx context.Context, e remote.Env, r change.Request, v model.Component) error {
	u, err := remote.ReadUnit(ctx, e.Host, e.Goal.Layout.Service(v), v)
	if err != nil {
		return err
	}
	to, err := withFlags(ctx, e, r, v, u.Unit)
	if err != nil {
		return host.Errorf(e.Host.Name(), "%w; then apply again", err)
	}
	if err := remote.Write(ctx, e, u.Edited(to, false)); err != nil {
		return err
	}
	_, err = remote.Sh(ctx, e, "reload systemd", "systemctl daemon-reload") // also without a change, which an interrupted run may have made
	return err
}

// withFlags returns the unit with the desired hosts in its flags, and with the flags that a rotation needs. It applies to every clone, but
// to an existing unit only in the cases in which Apply calls editFlags.
func withFlags(ctx context.Context, e remote.Env, r change.Request, v model.Component, u edit.Unit) (edit.Unit, error) {
	switch v {
	case model.APIServer:
		const flag = "etcd-servers"
		servers := change.EtcdServers(e, r, u.Flags().List(flag))
		if len(servers) == 0 {
			return u, fmt.Errorf("--%s of %s would be empty: add a remaining host to it", flag, e.Goal.Layout.Service(v))
		}
		u, err := u.SetList(flag, servers...)
		if err != nil {
			return u, err
		}
		return change.WithEncryption(e, e.ID(), u)
	case model.Etcd:
		return withInitialCluster(ctx, e, r, u)
	case model.ControllerManager:
		ca, in := e.Goal.Layout.PKI.CA, e.Goal.Host(e.ID()).Inputs
		if is := path.Clean(u.ResolvedFlags().One(component.SigningFlag)); in.CARotated && (is == ca.Cert || is == ca.Key) {
			return u.Set(component.SigningFlag, in.SigningCert())
		}
	}
	return u, nil
}

// withInitialCluster returns etcd's unit with the desired --initial-cluster. For a joining member, that must list exactly the existing
// members.
func withInitialCluster(ctx context.Context, e remote.Env, r change.Request, u edit.Unit) (edit.Unit, error) {
	const flag = "initial-cluster"
	if sibling.FirstMember(e) {
		return u.SetList(flag, u.Flags().One("name")+"="+e.Goal.Layout.Etcd.PeerURL(r.Want.Address))
	}
	joins := !e.Have.Hosts[e.ID()].Etcd.Data.Is(true)
	var left []string
	var has []model.HostID
	for _, member := range lists.Map(u.Flags().List(flag), e.Goal.Readdressed) {
		if _, url, _ := strings.Cut(member, "="); !joins && !e.IsLeaving(url) {
			left, has = append(left, member), append(has, e.At(url))
		}
	}
	lacks := joins
	for id, h := range e.Goal.Hosts {
		lacks = lacks || h.Node.Etcd && h.Joins && !slices.Contains(has, id)
	}
	if !lacks && len(left) == 0 {
		return u, fmt.Errorf("--%s of %s would be empty: add a remaining host to it", flag, e.Goal.Layout.Service(model.Etcd))
	}
	if !lacks {
		return u.SetList(flag, left...)
	}
	list, err := remote.Members(ctx, e)
	if err != nil {
		return u, err
	}
	for _, m := range list {
		for _, url := range m.PeerURLs {
			id := e.At(url)
			if name := cmp.Or(m.Name, u.Flags().One("name")); !slices.Contains(has, id) && (m.Name != "" || id == e.ID()) {
				left = append(left, name+"="+url)
			}
		}
	}
	if u, err = u.Set("initial-cluster-state", "existing"); err != nil { // so that it never bootstraps a new cluster
		return u, err
	}
	return u.SetList(flag, left...)
}
