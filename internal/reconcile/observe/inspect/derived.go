package inspect

import (
	"cmp"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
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

// Taken are the ports of former endpoints at which somebody else's program listens.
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

// Blank says that nothing of a cluster is on the host that others have set up.
func (f Facts) Blank() bool {
	return f.Err == nil && f.Server == "" && !f.Data && f.KubeletCert == nil && !f.Up(model.Kubelet) &&
		(f.Marker == "" || f.EtcdFlags == nil) // a dedicated member has no data while it rejoins
}

// Ours says that quorate has brought a kubelet to the host: a new machine may have the
// name of one that was found and has left. One that was found gets no more than a load
// balancer.
func (f Facts) Ours() bool {
	for at := range f.Links {
		if path.Base(at) == "kubelet" {
			return true
		}
	}
	return false
}

// Subnet reads a host's share of the pod network off its CNI configuration.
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

// EtcdAddress is where the host reaches its own member of etcd.
func (f Facts) EtcdAddress(at layout.Layout) string {
	return net.JoinHostPort(cmp.Or(f.AtEtcd, layout.Loopback), at.Etcd.ClientPort)
}

// APIAddress is where the host reaches its own API server.
func (f Facts) APIAddress(at layout.Layout) string {
	return net.JoinHostPort(cmp.Or(f.AtAPI, layout.Loopback), at.APIServer.Port)
}

// ConnectedElsewhere is where the kubelet's connections lead if none of them leads where its
// file does: it has read another.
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

// Has says that an address leads to the host itself, whichever host it is.
func (f Facts) Has(address string) bool {
	return Loopback(address) || slices.Contains(f.Addresses, address)
}

func Loopback(address string) bool {
	ip, err := netip.ParseAddr(address)
	return address == "localhost" || err == nil && ip.IsLoopback()
}

// AdminServer is the server that admin.conf names; "": there is none.
func (f Facts) AdminServer(g *goal.Goal) string {
	_, after, _ := strings.Cut(string(f.Files[g.Layout.PKI.ConfFile(pki.AdminConf)]), "# server ")
	server, _, _ := strings.Cut(after, "\n")
	return strings.TrimSpace(server)
}

// Proxy returns the server that kube-proxy uses. That is the wanted one only if kube-proxy is connected to it, and to no other.
// Without a connection, it is known only if kube-proxy resolves the endpoint's name to another address.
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

// ReadKubelet judges the kubelet's client certificate. It renews that by itself, but
// not once it has expired.
func (f *Facts) ReadKubelet(text []byte, now time.Time) {
	block, _ := pem.Decode(text)
	if block == nil {
		return
	}
	if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
		f.Kubelet, f.KubeletCert = !now.After(cert.NotAfter), cert
	}
}

// theirEtcd is what is known of a host that has an etcd of others and nothing else of the
// cluster. Nobody logs in there: etcd is asked through a control plane.
func theirEtcd(h *goal.Host) Facts {
	return Facts{AtEtcd: h.Node.Address, Addresses: []string{h.Node.Address}, Data: true}
}

// OtherEndpoint is what clients on the host still use in the place of the endpoint
// that the file names; "": that one.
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
