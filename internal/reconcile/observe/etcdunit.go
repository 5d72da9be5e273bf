package observe

import (
	"maps"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// hostOfUnitMember is HostOfMember for an adopted etcd unit. It prefers the address, because such a member's name may be another host's.
func (o *Observation) hostOfUnitMember(m etcd.Member) model.HostID {
	name, by := model.HostID(m.Name), o.at(o.Goal, m.PeerURLs[0])
	if moved := o.movedMember(m); moved != "" && !o.Goal.Host(by).Node.Etcd {
		return moved
	}
	if resolved := string(by) != peerAddress(m); resolved || o.Goal.Hosts[name] == nil {
		return by
	}
	return name
}

// withEtcdCAKey adds the key of etcd's CA to the files of a control plane node, if spec.adopted.etcdUnit is set.
// Installers may keep it on dedicated members only, or on the first one.
func withEtcdCAKey(g *goal.Goal, facts map[model.HostID]inspect.Facts, files map[string][]byte) map[string][]byte {
	at := g.Layout.PKI
	dedicated := at.EtcdCAKeyOptional && at.EtcdCA.Key != at.CA.Key && g.File.Spec.Adopted.EtcdUnit
	mayBorrow := dedicated || g.Layout.Origins.EtcdBesidePods()
	if !mayBorrow || files[at.SAKey] == nil || files[at.EtcdCA.Key] != nil {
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
