package units

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// initialCluster returns the peer URLs that a member lists.
func (s Service) initialCluster() []string {
	return lists.Map(s.flags.List("initial-cluster"), func(member string) string {
		_, url, _ := strings.Cut(member, "=")
		return url
	})
}

// isAmong reports whether one of the URLs or addresses leads to the host from another one.
func (h Host) isAmong(urls []string) bool {
	own := append([]string{h.Name, h.by, h.etcdClientURL().Hostname(), h.etcdPeerURL().Hostname()}, h.addresses...)
	return slices.ContainsFunc(urls, func(url string) bool { return !etcd.OnLoopback(url) && slices.Contains(own, etcd.HostOf(url)) })
}

// memberURLs returns the URLs in --etcd-servers, and the peers of the members behind those.
func (c Cluster) memberURLs() (urls []string) {
	for _, h := range c.Hosts {
		api, _ := h.Service("kube-apiserver")
		urls = append(urls, api.flags.List("etcd-servers")...)
	}

	var peers []string
	for _, h := range c.Hosts {
		if member, _ := h.Service("etcd"); h.runs(model.APIServer) || h.isAmong(urls) {
			peers = append(peers, member.initialCluster()...)
		}
	}
	return append(urls, peers...)
}

// dropUnrelatedEtcds removes the etcd of each host that has no API server, and that the cluster does not list.
func (c *Cluster) dropUnrelatedEtcds() {
	urls := c.memberURLs()
	for i, h := range c.Hosts {
		if !h.runs(model.APIServer) && !h.isAmong(urls) {
			c.Hosts[i].otherEtcd = append(h.otherEtcd, h.etcdUnits()...)
			c.Hosts[i].Services = lists.Where(h.Services, func(s Service) bool { return !isEtcd(s) })
		}
	}
}

// checkMembers refuses the hosts whose part in etcd is unclear. If etcd or the API server is merely down, the roles would be wrong.
func (m *maker) checkMembers() {
	const fix = "start it (journalctl shows why it fails), and adopt again"
	members := m.memberURLs()

	for _, h := range m.Hosts {
		member, _ := h.Service("etcd")
		hasControllers := h.runs(model.ControllerManager) || h.runs(model.Scheduler)
		switch {
		case member.scripted:
			m.refuse("the flags of etcd on %s are not known: %s; make ExecStart run etcd itself with the flags that it has now, "+
				"run systemctl daemon-reload, and adopt again", h.Name, member.Problem)
		case member.Problem != "":
			m.refuse("the flags of etcd on %s are not known: %s", h.Name, member.Problem)
		case h.runs(model.APIServer) && !h.runs(model.Etcd) && h.isAmong(members):
			m.refuse("%s is listed as an etcd member, but runs no etcd unit; %s", h.Name, fix)
		case h.runs(model.Etcd) && !h.runs(model.APIServer) && hasControllers:
			m.refuse("%s runs etcd and controllers, but no API server; %s", h.Name, fix)
		}
	}
}
