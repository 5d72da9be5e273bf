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

// ControlPlanes are the hosts that run API servers, in the file's order.
func (c *Cluster) ControlPlanes() []Host { return c.with(RoleControlPlane) }

// EtcdHosts are the hosts that run etcd: those with that role, and the control planes
// unless the topology is external.
func (c *Cluster) EtcdHosts() []Host {
	return lists.Where(c.Spec.Hosts, func(h Host) bool {
		return h.Has(RoleEtcd) || h.Has(RoleControlPlane) && c.Spec.Etcd.Topology != TopologyExternal
	})
}

// Nodes are the hosts that run a kubelet, in the file's order.
func (c *Cluster) Nodes() []Host {
	return lists.Where(c.Spec.Hosts, func(h Host) bool { return h.Has(RoleControlPlane) || h.Has(RoleWorker) })
}

// LoadBalancers are the hosts whose role it is to balance, in the file's order.
func (c *Cluster) LoadBalancers() []Host { return c.with(RoleLoadBalancer) }

// holds says that a host may hold the virtual address: a load balancer, or without
// any a control plane.
func (c *Cluster) holds(h Host) bool {
	return h.Has(RoleLoadBalancer) || h.Has(RoleControlPlane) && len(c.LoadBalancers()) == 0
}

// SANs are the names and addresses, besides the endpoint's, by which clients may
// know the API servers.
func (s Spec) SANs() []string {
	more := []string{s.VIPAddress()}
	for _, e := range s.FormerEndpoints {
		host, _, _ := net.SplitHostPort(e)
		more = append(more, host)
	}
	return lists.Add(slices.Clone(s.CertSANs), lists.Without(more, []string{""})...)
}

// Prefix is the address with its network; the zero Prefix when it is none.
func (v *VIP) Prefix() netip.Prefix {
	if v == nil {
		return netip.Prefix{}
	}
	p, _ := netip.ParsePrefix(v.Address)
	return p
}

// VIPAddress is the virtual address of the load balancers, "" if they have none.
func (s Spec) VIPAddress() string {
	if p := s.LoadBalancer.VIP.Prefix(); p.IsValid() {
		return p.Addr().String()
	}
	return ""
}

func (c *Cluster) with(role string) []Host {
	return lists.Where(c.Spec.Hosts, func(h Host) bool { return h.Has(role) })
}

// Host is the host of that name.
func (c *Cluster) Host(name string) (Host, bool) {
	return lists.Find(c.Spec.Hosts, func(h Host) bool { return h.Name == name })
}

// Has says whether the host has the role.
func (h Host) Has(role string) bool { return slices.Contains(h.Roles, role) }

// Endpoint is where the cluster's members reach the API servers, as host:port:
// spec.controlPlaneEndpoint; without one, each node's loopback (kind local) or the first control plane node.
func (c *Cluster) Endpoint() string {
	switch masters := c.ControlPlanes(); {
	case c.Spec.ControlPlaneEndpoint != "" || len(masters) == 0:
		return c.Spec.ControlPlaneEndpoint
	case c.Spec.LoadBalancer.Kind == LocalBalancer:
		return net.JoinHostPort(layout.Loopback, c.Spec.apiPort())
	default:
		return net.JoinHostPort(masters[0].Internal(), c.Spec.apiPort())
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

// APIService is the address of the kubernetes Service: the first of serviceCIDR. It is invalid if that is.
func (n Network) APIService() netip.AddrPort {
	first, _, _ := strings.Cut(n.ServiceCIDR, ",")
	p, _ := netip.ParsePrefix(strings.TrimSpace(first))
	return netip.AddrPortFrom(p.Masked().Addr().Next(), 443)
}

// DNSIP is the cluster's DNS: the tenth address of serviceCIDR, as with kubeadm
// (cmd/kubeadm/app/constants: GetDNSIP).
func (n Network) DNSIP() (string, error) {
	first, _, _ := strings.Cut(n.ServiceCIDR, ",")
	p, err := netip.ParsePrefix(first)
	if err != nil {
		return "", fmt.Errorf("spec.network.serviceCIDR %q: %w; write it like 10.96.0.0/12", n.ServiceCIDR, err)
	}
	return advance(p.Masked().Addr(), big.NewInt(10)).String(), nil
}

// PodCIDRs is the i-th host's share of podCIDR, counted from 0.
func (c *Cluster) PodCIDRs(i int) (netip.Prefix, error) {
	n := c.Spec.Network
	first, _, _ := strings.Cut(n.PodCIDR, ",")
	p, err := netip.ParsePrefix(first)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("parse podCIDR: %w", err)
	}
	return n.share(p, big.NewInt(int64(i)))
}

// advance adds by to an address; the zero Addr when it runs over.
func advance(a netip.Addr, by *big.Int) netip.Addr {
	sum := new(big.Int).Add(new(big.Int).SetBytes(a.AsSlice()), by)
	if sum.BitLen() > a.BitLen() {
		return netip.Addr{}
	}
	out, _ := netip.AddrFromSlice(sum.FillBytes(make([]byte, a.BitLen()/8)))
	return out
}

// HostSSH is how h is reached: its own SSH fields over those of spec.ssh.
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

// Internal is the address by which the other hosts reach the host.
func (h Host) Internal() string { return cmp.Or(h.InternalAddress, h.Address) }
