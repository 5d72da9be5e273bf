package observe

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// etcdUnit is an adopted etcd unit. Its members may have any name.
type etcdUnit struct{ managedEtcd }

// hostOf prefers the address, because a member's name may be another host's.
func (etcdUnit) hostOf(o *Observation, m etcd.Member) model.HostID {
	name, by := model.HostID(m.Name), o.at(o.Goal, m.PeerURLs[0])
	if moved := o.movedMember(m); moved != "" && !o.Goal.Host(by).Node.Etcd {
		return moved
	}
	if resolved := string(by) != peerAddress(m); resolved || o.Goal.Hosts[name] == nil {
		return by
	}
	return name
}

func (etcdUnit) renamed(*Observation, model.HostID, inspect.Facts) string { return "" }

func (etcdUnit) outdatedServers(g *goal.Goal, is, want model.Known[model.Route]) string {
	if w, known := want.Get(); known && is.Known() {
		return differently(g, is.Or(w).Backends, w.Backends)
	}
	return ""
}

// etcdBesidePods is such a unit beside kubeadm's static pods.
type etcdBesidePods struct{ etcdUnit }

func (etcdBesidePods) outdatedEndpoints(o *Observation, g *goal.Goal, urls []string) []string {
	if slices.Equal(urls, g.EtcdEndpoints(urls, o.leaves)) {
		return nil
	}
	return []string{"the current etcd members"}
}

// withCAKey takes the key from a member: installers may keep it on dedicated members only, or on the first one.
func (etcdBesidePods) withCAKey(g *goal.Goal, facts map[model.HostID]inspect.Facts, files map[string][]byte) map[string][]byte {
	at := g.Layout.PKI
	if files[at.SAKey] == nil || files[at.EtcdCA.Key] != nil {
		return files
	}
	for _, member := range g.Base.Members {
		key := facts[model.HostID(member.Name)].Files[at.EtcdCA.Key]
		if _, matches := pki.KeyOf(key, [][]byte{files[at.EtcdCA.Cert]}); matches {
			files = maps.Clone(files)
			files[at.EtcdCA.Key] = key
			break
		}
	}
	return files
}
