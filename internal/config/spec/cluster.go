package spec

import (
	"cmp"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/lists"
)

// ControlPlanes returns the control plane nodes, in file order.
func (c *Cluster) ControlPlanes() []Host { return c.with(RoleControlPlane) }

// EtcdHosts returns the hosts that run etcd: those with the role etcd, and the control plane nodes unless the topology is external.
func (c *Cluster) EtcdHosts() []Host {
	return lists.Where(c.Spec.Hosts, func(h Host) bool {
		return h.Has(RoleEtcd) || h.Has(RoleControlPlane) && c.Spec.Etcd.Topology != TopologyExternal
	})
}

// Nodes returns the hosts that run a kubelet, in file order.
func (c *Cluster) Nodes() []Host {
	return lists.Where(c.Spec.Hosts, func(h Host) bool { return h.Has(RoleControlPlane) || h.Has(RoleWorker) })
}

// LoadBalancers returns the hosts with the role load-balancer, in file order.
func (c *Cluster) LoadBalancers() []Host { return c.with(RoleLoadBalancer) }

// holds reports whether h may hold the virtual IP: a load balancer host or, if there are none, a control plane node.
func (c *Cluster) holds(h Host) bool {
	return h.Has(RoleLoadBalancer) || h.Has(RoleControlPlane) && len(c.LoadBalancers()) == 0
}

// SANs returns the names and addresses, besides the endpoint's, that clients may use for the API servers.
func (s Spec) SANs() []string {
	more := []string{s.VIPAddress()}
	for _, e := range s.FormerEndpoints {
		host, _, _ := net.SplitHostPort(e)
		more = append(more, host)
	}
	return lists.Add(slices.Clone(s.CertSANs), lists.Without(more, []string{""})...)
}

// Prefix returns the virtual IP with its prefix length, or the zero Prefix if v is nil or invalid.
func (v *VIP) Prefix() netip.Prefix {
	if v == nil {
		return netip.Prefix{}
	}
	p, _ := netip.ParsePrefix(v.Address)
	return p
}

// VIPAddress returns the load balancers' virtual IP, or "" if they have none.
func (s Spec) VIPAddress() string {
	if p := s.LoadBalancer.VIP.Prefix(); p.IsValid() {
		return p.Addr().String()
	}
	return ""
}

func (c *Cluster) with(role string) []Host {
	return lists.Where(c.Spec.Hosts, func(h Host) bool { return h.Has(role) })
}

// Host returns the host with the given name.
func (c *Cluster) Host(name string) (Host, bool) {
	return lists.Find(c.Spec.Hosts, func(h Host) bool { return h.Name == name })
}

// Has reports whether the host has the role.
func (h Host) Has(role string) bool { return slices.Contains(h.Roles, role) }

// Endpoint returns the host:port at which nodes reach the API servers. That is spec.controlPlaneEndpoint or, without one, each node's
// loopback (kind local) or the first control plane node.
func (c *Cluster) Endpoint() string {
	switch controlPlanes := c.ControlPlanes(); {
	case c.Spec.ControlPlaneEndpoint != "" || len(controlPlanes) == 0:
		return c.Spec.ControlPlaneEndpoint
	case c.Spec.LoadBalancer.Kind == LocalBalancer:
		return net.JoinHostPort(layout.Loopback, c.Spec.apiPort())
	default:
		return net.JoinHostPort(controlPlanes[0].Internal(), c.Spec.apiPort())
	}
}

// apiPort is the API servers' own port, the same in each flavour.
var apiPort = layout.Systemd().APIServer.Port

// EndpointHost is the name (or address) in Endpoint.
func (c *Cluster) EndpointHost() string {
	host, _, _ := net.SplitHostPort(c.Endpoint())
	return host
}

// EndpointPort is the port in Endpoint, 0 if there is none.
func (c *Cluster) EndpointPort() int {
	_, port, _ := net.SplitHostPort(c.Endpoint())
	n, _ := strconv.ParseUint(port, 10, 16)
	return int(n)
}

// APIService returns the address of the kubernetes Service, which is the first in serviceCIDR. The result is invalid if serviceCIDR is.
func (n Network) APIService() netip.AddrPort {
	first, _, _ := strings.Cut(n.ServiceCIDR, ",")
	p, _ := netip.ParsePrefix(strings.TrimSpace(first))
	return netip.AddrPortFrom(p.Masked().Addr().Next(), 443)
}

// DNSIP returns the address of the cluster DNS: the tenth in serviceCIDR, as with kubeadm (cmd/kubeadm/app/constants: GetDNSIP).
func (n Network) DNSIP() (string, error) {
	first, _, _ := strings.Cut(n.ServiceCIDR, ",")
	p, err := netip.ParsePrefix(first)
	if err != nil {
		return "", fmt.Errorf("spec.network.serviceCIDR %q: %w; write it like 10.96.0.0/12", n.ServiceCIDR, err)
	}
	return advance(p.Masked().Addr(), big.NewInt(10)).String(), nil
}

// PodCIDRs returns the pod CIDR of the i-th host, counting from 0.
func (c *Cluster) PodCIDRs(i int) (netip.Prefix, error) {
	n := c.Spec.Network
	first, _, _ := strings.Cut(n.PodCIDR, ",")
	p, err := netip.ParsePrefix(first)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("parse podCIDR: %w", err)
	}
	return n.share(p, big.NewInt(int64(i)))
}

// advance adds by to an address. It returns the zero Addr on overflow.
func advance(a netip.Addr, by *big.Int) netip.Addr {
	sum := new(big.Int).Add(new(big.Int).SetBytes(a.AsSlice()), by)
	if sum.BitLen() > a.BitLen() {
		return netip.Addr{}
	}
	out, _ := netip.AddrFromSlice(sum.FillBytes(make([]byte, a.BitLen()/8)))
	return out
}

// HostSSH returns the SSH settings for h: its own, with spec.ssh as the default.
func (c *Cluster) HostSSH(h Host) SSH {
	all := c.Spec.SSH
	own := cmp.Or(h.SSH, &all)
	return SSH{
		User:             cmp.Or(own.User, all.User),
		Port:             cmp.Or(own.Port, all.Port),
		KeyFile:          cmp.Or(own.KeyFile, all.KeyFile),
		PasswordFile:     cmp.Or(own.PasswordFile, all.PasswordFile),
		KnownHostsFile:   cmp.Or(own.KnownHostsFile, all.KnownHostsFile),
		Jump:             cmp.Or(own.Jump, all.Jump),
		JumpPasswordFile: cmp.Or(own.JumpPasswordFile, all.JumpPasswordFile),
		SudoPasswordFile: cmp.Or(own.SudoPasswordFile, all.SudoPasswordFile),
	}
}

// Internal returns the address at which the other hosts reach h.
func (h Host) Internal() string { return cmp.Or(h.InternalAddress, h.Address) }
