package observe

import (
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// etcdOverrides returns the resources that an API server keeps in a second etcd cluster, if that runs on the cluster's hosts. Members that
// have already left count towards its size.
func (o *Observation) etcdOverrides(g *goal.Goal) (clients []model.FixedClient) {
	for _, id := range slices.Sorted(maps.Keys(o.Facts)) {
		urls := lists.Without(o.Facts[id].EtcdOverrides, o.Facts[id].EtcdServers)
		if hosts := o.HostsAt(g, urls); o.isControlPlane(g, id) && slices.ContainsFunc(hosts.List(), o.isMember) {
			clients = lists.Add(clients, model.FixedClient{Name: "the resources in --etcd-servers-overrides", Hosts: hosts,
				Server: strings.Join(lists.Set(urls), ", "), Needs: model.MostHosts, Blocks: true, Separate: true,
				Fix: "move that cluster's members and update the flag; or, if it holds only Events, apply etcd-servers-overrides: [] in " +
					"spec.components.kube-apiserver.extraArgs"})
		}
	}
	return clients
}

func (o *Observation) isMember(id model.HostID) bool {
	_, is := o.Etcd.Members[id]
	return is
}

// etcdClients returns the workloads that reach the cluster's own etcd by the addresses of its members. A name may resolve to any of them.
func (o *Observation) etcdClients(g *goal.Goal) (clients []model.FixedClient) {
	for _, w := range o.API.Workloads.Etcd {
		var servers []string
		for text := range strings.SplitSeq(w.URLs, ",") {
			u, err := url.Parse(strings.TrimSpace(text))
			if err != nil || net.ParseIP(u.Hostname()) == nil || u.Port() != g.Layout.Etcd.ClientPort {
				servers = nil
				break
			}
			servers = append(servers, u.Host)
		}
		servers = lists.Where(servers, func(server string) bool { return o.isMember(o.at(g, server)) })
		if len(servers) > 0 {
			clients = append(clients, model.FixedClient{Name: w.Workload, Server: strings.Join(servers, ", "), Hosts: o.HostsAt(g, servers),
				Needs: model.AnyEtcdMember, Blocks: true,
				Fix: addFirst + "add the other etcd members to " + w.Variable + " " + whereSet(w.ConfigMap)})
		}
	}
	return clients
}

// LostEtcdClients reports the workloads that reach etcd only at the addresses of hosts that a restore has replaced.
func (o *Observation) LostEtcdClients() (risks []Risk) {
	mayServe := func(url string) bool { return !o.Goal.IsLost(etcd.HostOf(strings.TrimSpace(url))) }

	for _, w := range o.API.Workloads.Etcd {
		if !slices.ContainsFunc(strings.Split(w.URLs, ","), mayServe) {
			risks = append(risks, Risk{Urgent: true, Finding: finding.Finding{Level: finding.Error, Check: "etcd-clients",
				Problem: w.Workload + " reaches etcd only at " + w.URLs + ", where the restored cluster has no member",
				Fix:     "set " + w.Variable + " to " + o.Goal.MemberURLs() + " " + whereSet(w.ConfigMap)}})
		}
	}
	return risks
}
