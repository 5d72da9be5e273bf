package change

import (
	"context"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// InitialCluster returns the initial cluster state and members for a member without data: those of a new cluster, or the existing cluster's
// current member list.
func InitialCluster(ctx context.Context, e remote.Env, h *goal.Host) (etcd.State, []topology.Node, error) {
	if !e.Have.Bootstrapped() {
		return etcd.New, e.Goal.Base.EtcdMembers, nil
	}
	if e.Have.Hosts[e.ID()].Etcd.Data.Is(true) {
		return etcd.Existing, e.Goal.Base.EtcdMembers, nil // it resumes from its data
	}
	list, err := remote.Members(ctx, e)
	if err != nil {
		return "", nil, err
	}
	var members []topology.Node
	for _, m := range list {
		name := m.Name
		if slices.Contains(m.PeerURLs, e.Goal.Layout.Etcd.PeerURL(h.Node.Address)) {
			name = h.Node.Name
		}
		for _, u := range m.PeerURLs {
			members = append(members, topology.Node{Name: name, Address: etcd.HostOf(u)})
		}
	}
	return etcd.Existing, members, nil
}

// EtcdServers returns the etcd URLs that an API server should use, given those that it uses now. Unknown URLs are preserved.
func EtcdServers(e remote.Env, r Request, current []string) (out []string) {
	wants := r.Want.EtcdVia.Or(model.Route{})
	var has []model.HostID
	for _, server := range lists.Map(current, e.Goal.Readdressed) {
		id := e.At(server)
		if inspect.Loopback(etcd.HostOf(server)) {
			id = e.ID()
		}
		if known := e.Goal.Hosts[id] != nil; e.IsLeaving(server) || known && wants.Kind == model.EachDirectly && !wants.Backends.Has(id) {
			continue
		}
		out, has = append(out, server), append(has, id)
	}
	for _, id := range wants.Backends.List() {
		if h := e.Goal.Hosts[id]; h != nil && !slices.Contains(has, id) {
			out = append(out, e.Goal.Layout.Etcd.ClientURL(h.Node.Address))
		}
	}
	return out
}

// WithAPIServers returns a load balancer's configuration with the desired API servers.
func WithAPIServers(e remote.Env, r Request, text string) (string, error) {
	b, err := edit.ReadBalancer(e.Goal.Readdressed(text))
	for _, p := range b.Pools() {
		var has []model.HostID
		toAPI := false
		for _, server := range p.Servers {
			h := e.Goal.Hosts[e.At(server.Address)]
			has = append(has, e.At(server.Address))
			toAPI = toAPI || strings.HasSuffix(server.Address, ":"+e.Goal.Layout.APIServer.Port) &&
				(e.IsLeaving(server.Address) || h != nil && h.Node.ControlPlane)
		}
		for _, id := range r.Want.Backends.Or(model.HostSet{}).List() {
			if h := e.Goal.Hosts[id]; err == nil && toAPI && h != nil && !slices.Contains(has, id) {
				at, _ := strings.CutPrefix(e.Goal.Layout.APIServer.URL(h.Node.Address), "https://")
				b, err = b.Add(p.Name, string(id), at)
			}
		}
		for _, server := range p.Servers {
			servesOthers := !toAPI && e.Goal.Hosts[e.At(server.Address)] != nil // as a worker
			if err == nil && e.IsLeaving(server.Address) && !servesOthers {
				b, err = b.Remove(p.Name, server.Address)
			}
		}
	}
	return b.Text(), err
}

// WithEncryption points an adopted API server to an encryption configuration that quorate has written, unless it names one already.
func WithEncryption[T service.Flagged[T]](e remote.Env, id model.HostID, server T) (T, error) {
	if e.Have.Hosts[id].Keyring.Generations[model.EncryptionKey] == 0 || server.Flags().Has(component.EncryptionFlag) {
		return server, nil
	}
	return server.Set(component.EncryptionFlag, e.Goal.Layout.PKI.Encryption)
}
