package inspect

import (
	"cmp"
	"encoding/json"
	"net"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

// Taken returns the ports of former endpoints on which an unmanaged process listens.
func (f Facts) Taken(file *spec.Cluster) (ports []string) {
	if len(file.Spec.FormerEndpoints) == 0 {
		return nil
	}
	at := goal.LayoutOf(file)
	ours := func(l Listener) bool {
		return slices.ContainsFunc(model.Balancers, func(v model.Component) bool { return l.Unit == at.Unit(v) })
	}
	for _, e := range file.Spec.FormerEndpoints {
		_, port, _ := net.SplitHostPort(e)
		if slices.ContainsFunc(f.Listeners, func(l Listener) bool { return l.Port == port && l.PID != 0 && !ours(l) }) {
			ports = append(ports, port)
		}
	}
	return ports
}

// Blank reports whether the host has no trace of an adopted cluster.
func (f Facts) Blank() bool {
	return f.Err == nil && f.Server == "" && !f.Data && f.KubeletCert == nil && !f.Up(model.Kubelet) && !f.wasNode() &&
		!f.usesAPIServerUnit() && // a hand-written one may have neither a kubelet nor etcd beside it
		(f.Marker == "" || f.EtcdFlags == nil) // a dedicated member has no data while it rejoins
}

// usesAPIServerUnit is false for a unit that merely came with a package.
func (f Facts) usesAPIServerUnit() bool {
	unit := f.Services[model.APIServer]
	return unit.Installed && (unit.Boot == "enabled" || f.Up(model.APIServer))
}

// Ours reports whether quorate installed the host's kubelet, which it never does on an adopted host. This identifies a new machine that
// reuses the name of a removed adopted host.
func (f Facts) Ours() bool { return f.Installed(model.Kubelet) }

// Installed reports whether quorate installed a component's binary.
func (f Facts) Installed(v model.Component) bool {
	for at := range f.Links {
		if path.Base(at) == v.String() {
			return true
		}
	}
	return false
}

// Subnet returns the pod CIDR in a host's CNI configuration, or "".
func Subnet(conflist string) string {
	var c struct {
		Plugins []struct {
			IPAM struct {
				Ranges [][]struct{ Subnet string }
			}
		}
	}
	if json.Unmarshal([]byte(conflist), &c) != nil {
		return ""
	}
	for _, p := range c.Plugins {
		for _, r := range p.IPAM.Ranges {
			if len(r) > 0 {
				if n, err := netip.ParsePrefix(r[0].Subnet); err == nil {
					return n.String()
				}
			}
		}
	}
	return ""
}

func (f Facts) SupersededIDs() []string {
	return lists.Map(f.Past, func(s etcd.Superseded) string { return s.ID })
}

// EtcdAddress returns the address at which the host reaches its own etcd member.
func (f Facts) EtcdAddress(at layout.Layout) string {
	return net.JoinHostPort(cmp.Or(f.AtEtcd, layout.Loopback), at.Etcd.ClientPort)
}

// APIAddress returns the address at which the host reaches its own API server.
func (f Facts) APIAddress(at layout.Layout) string {
	return net.JoinHostPort(cmp.Or(f.AtAPI, layout.Loopback), at.APIServer.Port)
}

// ConnectedElsewhere returns the addresses and port that the kubelet is connected to, if none of its connections matches its kubeconfig.
// It must then have loaded a different one.
func (f Facts) ConnectedElsewhere(at []string, port string) (to []string, by string) {
	for _, p := range f.Peers {
		host, its, err := net.SplitHostPort(p)
		if err != nil {
			continue
		}
		if its == port && slices.Contains(at, host) {
			return nil, ""
		}
		if by == "" || its == by {
			to, by = append(to, host), its
		}
	}
	return to, by
}

// Has reports whether an address is local to the host: one of its own, or loopback.
func (f Facts) Has(address string) bool {
	return Loopback(address) || slices.Contains(f.Addresses, address)
}

func Loopback(address string) bool {
	ip, err := netip.ParseAddr(address)
	return address == "localhost" || err == nil && ip.IsLoopback()
}

// AdminServer returns the server in admin.conf, or "" if there is none.
func (f Facts) AdminServer(g *goal.Goal) string {
	_, after, _ := strings.Cut(string(f.Files[g.Layout.PKI.ConfFile(pki.AdminConf)]), "# server ")
	server, _, _ := strings.Cut(after, "\n")
	return strings.TrimSpace(server)
}

// Proxy returns the server that kube-proxy uses. That is the desired one only if kube-proxy is connected to it, and to no other. Without
// a connection, it is known only if kube-proxy resolves the endpoint's name to another address.
func (f Facts) Proxy(want string) model.Known[string] {
	if len(f.ProxyPeers) == 0 {
		if address, port, err := net.SplitHostPort(want); err == nil && f.ProxyResolves != "" && f.ProxyResolves != address {
			return model.Is(net.JoinHostPort(f.ProxyResolves, port))
		}
		return model.Unknown[string]("no kube-proxy connection was observed")
	}
	if others := lists.Without(f.ProxyPeers, []string{want}); len(others) > 0 {
		return model.Is(others[0])
	}
	return model.Is(want)
}

// ReadKubelet parses the kubelet's client certificate, and checks its expiry. The kubelet renews it by itself, but not once it has
// expired.
func (f *Facts) ReadKubelet(text []byte, now time.Time) {
	if cert, err := pki.First(text); err == nil {
		f.Kubelet, f.KubeletCert = !now.After(cert.NotAfter), cert
	}
}

// unmanagedEtcdFacts returns the facts about a host that runs only an unmanaged etcd member. quorate does not log in to it, and queries
// etcd through a control plane node.
func unmanagedEtcdFacts(h *goal.Host) Facts {
	return Facts{AtEtcd: h.Node.Address, Addresses: []string{h.Node.Address}, Data: true}
}

// OtherEndpoint returns the endpoint that clients on the host still use instead of the one in the file, or "" if they use that.
func (f Facts) OtherEndpoint(g *goal.Goal) string {
	name, port, _ := net.SplitHostPort(g.File.Spec.ControlPlaneEndpoint)
	if led, _ := topology.ResolvedTo(f.HostsBlock, name, g.File.Spec.VIPAddress()); led != name {
		return led
	}
	for _, server := range []string{f.Server, f.AdminServer(g)} {
		if u, err := url.Parse(server); err == nil && u.Hostname() == name && u.Port() != port {
			return u.Host
		}
	}
	return ""
}
