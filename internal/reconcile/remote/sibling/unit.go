package sibling

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	backup "quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
)

// source returns the host from which to clone an adopted unit for this new host. It has the same role, and is preferably adopted rather
// than itself a clone.
func source(e remote.Env, v model.Component) (model.HostID, host.Host, error) {
	var found, clones []model.HostID
	for _, name := range e.Goal.File.Templates(string(e.ID())) {
		if e.Goal.File.Runs(name, v) {
			found = append(found, model.HostID(name))
		}
	}
	for _, id := range e.Goal.IDs() {
		if h := e.Goal.Hosts[id]; h.Services[v] != nil && h.Node.ControlPlane == e.Goal.Hosts[e.ID()].Node.ControlPlane {
			clones = append(clones, id)
		}
	}
	candidates := append(found, clones...)
	if v == model.Etcd { // any member will do, and the last adopted one may be leaving
		candidates = append(candidates, e.Have.Critical()...)
	}
	for _, id := range candidates {
		h, arch := e.Have.Hosts[id], e.Goal.Host(e.ID()).Arch
		samePaths := v != model.Kubelet || e.Goal.LayoutOn(id).Kubelet.Kubeconfig == e.Goal.Layout.Kubelet.Kubeconfig
		if id != e.ID() && h.Up() && h.Runs(v) && samePaths && cmp.Or(e.Goal.Host(id).Arch, arch) == arch && e.On(id) != nil {
			return id, e.On(id), nil
		}
	}
	if beingRestored(e) {
		return "", nil, fmt.Errorf("%w: the unit of %s is installed from the backup: run the same restore command again", remote.ErrBlocked, v)
	}
	return "", nil, fmt.Errorf("%s is cloned from another host that runs it with the same architecture and paths, and none responds: "+
		"bring one back, then apply again", v)
}

func PairFrom(e remote.Env, from model.HostID) clone.Pair {
	return pairWith(e, cloneHost(e, from))
}

func cloneHost(e remote.Env, id model.HostID) clone.Host {
	n := e.Goal.Host(id).Node
	if peers := e.Listed[id].PeerURLs; n.Address == "" && len(peers) > 0 { // it was removed from the file
		n.Address = etcd.HostOf(peers[0])
	}
	return clone.Host{Name: string(id), Address: n.Address, Second: n.SecondAddress}
}

func pairWith(e remote.Env, from clone.Host) clone.Pair {
	var members []string
	for id, m := range e.Listed {
		if id != e.ID() {
			members = append(members, m.Name)
		}
	}
	return clone.Pair{Members: members, From: from, To: cloneHost(e, e.ID()), Serves: e.Goal.Hosts[e.ID()].Node.ControlPlane,
		InNames: e.Goal.Layout.Origins.EtcdBesidePods()} // installers name a member's certificates after its host
}

// original is a component that is to be cloned.
type original struct {
	Host  host.Host // nil if it comes from a backup
	Pair  clone.Pair
	Unit  remote.Unit
	Files map[string]clone.File
	Dirs  map[string]host.File
}

func OriginalOf(ctx context.Context, e remote.Env, v model.Component) (o original, err error) {
	if fromBackup(e, v) {
		return savedOriginal(e, v)
	}
	var id model.HostID
	if id, o.Host, err = source(e, v); err != nil {
		return o, err
	}
	o.Pair = PairFrom(e, id)
	if o.Unit, err = remote.ReadUnit(ctx, o.Host, e.Goal.Layout.Service(v), v); err != nil {
		return o, err
	}
	used := e.Inventories[id].Components[v].Paths(inventory.File.IsRecognized)
	o.Files, o.Dirs, err = remote.Gather(ctx, o.Host, append(neededPaths(e, v, o.Unit.Unit), used...))
	return o, err
}

// neededPaths returns the paths that a component needs on its host, besides its binary.
func neededPaths(e remote.Env, v model.Component, u edit.Unit) []string {
	at, out := e.Goal.Layout, backup.PathsIn(u)
	if at.Origins.EtcdBesidePods() { // the client certificate is issued with the host's others
		for _, f := range u.Files() {
			out = append(out, backup.NamedIn([]byte(f.Text))...) // such as those for etcdctl
		}
		return append(out, at.PKI.EtcdCA.Key)
	}
	switch v {
	case model.Etcd, model.APIServer: // the host uses these to query them
		out = append(out, at.PKI.EtcdClient.Cert, at.PKI.EtcdClient.Key, at.PKI.APIClient.Cert, at.PKI.APIClient.Key)
	case model.Containerd:
		out = append(out, at.Containerd.Config, backup.WithFiles+at.Containerd.Registries, backup.WithFiles+at.CNI.Conf, at.Own.Crictl,
			backup.WithFiles+at.Containerd.DropIns())
	case model.Kubelet:
		if at.OnDocker() { // dockershim calls the CNI plugins
			out = append(out, backup.WithFiles+at.CNI.Conf)
		}
	case model.Nginx:
		if prefix := u.Flags().One("p"); prefix != "" {
			out = append(out, backup.WithDirs+strings.TrimRight(prefix, "/"))
		}
	}
	return out
}
