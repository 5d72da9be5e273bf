package refs

import (
	"maps"
	"net"
	"net/netip"
	"strings"
)

// withInferred adds to Gone the addresses that can be inferred from the mentions themselves. The cluster forgets a removed host's
// address, and an adopted cluster's file often keeps it as a certificate SAN or as the endpoint.
func (c Cluster) withInferred(mentions []Mention) Cluster {
	type line struct {
		host, file string
		number     int
	}
	named := map[line]string{}
	for _, m := range mentions {
		if host, gone := c.Gone[strings.ToLower(m.Name)]; gone && m.Kind == HostsFile && m.Host != Here && !c.Live[strings.ToLower(m.Name)] {
			named[line{m.Host, m.Place, m.Line}] = host
		}
	}
	gone := map[string]string{}
	endpoint, _, _ := net.SplitHostPort(c.Endpoint)
	for _, m := range mentions {
		if _, err := netip.ParseAddr(m.Name); err != nil || c.Live[m.Name] {
			continue
		}
		if host := named[line{m.Host, m.Place, m.Line}]; host != "" {
			gone[m.Name] = host
		}
		member := m.Port == c.EtcdPeerPort || m.Port == c.EtcdClientPort && m.Name != endpoint // a virtual IP may serve etcd's clients
		if _, known := gone[m.Name]; !known && m.Port != "" && member && c.Declared[m.Name] {
			gone[m.Name] = ""
		}
	}
	maps.Copy(gone, c.Gone)
	c.Gone = gone
	return c
}

// ofEtcd reports whether a mention is the address of an etcd member.
func (c Cluster) ofEtcd(m Mention) bool {
	return m.Port != "" && (m.Port == c.EtcdClientPort || m.Port == c.EtcdPeerPort)
}

// replacement describes what should replace a stale mention. Only an API client can use the endpoint.
func (c Cluster) replacement(m Mention) string {
	name, port, _ := net.SplitHostPort(c.Endpoint)
	_, gone := c.Gone[name]
	switch {
	case c.Current[c.Gone[m.Name]] != "":
		return c.Current[c.Gone[m.Name]]
	case c.ofEtcd(m):
		return "a current etcd member (see quorate etcd members)"
	case c.Endpoint != "" && !gone && (m.Kind == Kubeconfig || m.Kind == CNI && m.Port == "" || m.Port == port || c.Ports[m.Port]):
		return "the endpoint (" + c.Endpoint + ")"
	}
	return "a remaining host"
}

// listsSANs reports whether a mention may be an entry of kubeadm's certSANs.
func listsSANs(m Mention) bool {
	return m.Port == "" && (m.Kind == Kubeadm || m.Kind == ConfigMap && strings.HasPrefix(m.Place, "kube-system/kubeadm-config "))
}
