package pki

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
)

// The names of the leaf certificates, as used in service.Service.Certs.
const (
	APIServer               = "apiserver"
	APIServerEtcdClient     = "apiserver-etcd-client"
	APIServerKubeletClient  = "apiserver-kubelet-client"
	FrontProxyClient        = "front-proxy-client"
	ControllerManagerClient = "controller-manager-client"
	ControllerManagerServer = "controller-manager-server"
	SchedulerClient         = "scheduler-client"
	SchedulerServer         = "scheduler-server"
	KubeletServer           = "kubelet-server"
	KubeProxyClient         = "kube-proxy-client"
	EtcdServer              = "etcd-server"
	EtcdPeer                = "etcd-peer"
	EtcdHealthcheckClient   = "etcd-healthcheck-client"
)

// The names of the kubeconfigs that embed their certificate, as kubeadm writes them.
const (
	AdminConf             = "admin"
	ControllerManagerConf = "controller-manager"
	SchedulerConf         = "scheduler"
	SuperAdminConf        = "super-admin" // kubeadm init uses it before RBAC is set up; quorate writes none
)

// KubeadmAdmins is the group of kubeadm's admin.conf.
const KubeadmAdmins = "kubeadm:cluster-admins"

// The users that RBAC rules and flags must name.
const (
	// KubeletClientUser is the API server's identity toward kubelets. It has no group, so bind the ClusterRole
	// system:kubelet-api-admin to it, or logs and exec fail.
	KubeletClientUser = "kube-apiserver-kubelet-client"
	// FrontProxyUser is what --requestheader-allowed-names must hold.
	FrontProxyUser = "front-proxy-client"
)

// Inputs is the cluster information that a node's certificates depend on.
type Inputs struct {
	Layout        layout.PKI
	ControlPlanes []topology.Node // all of them
	Endpoint      string          // spec.controlPlaneEndpoint, host:port
	CertSANs      []string        // extra names and addresses for the API servers
	ServiceCIDR   string          // one CIDR, or two separated by a comma
	DNSDomain     string          // default cluster.local
	Algorithm     string          // default ECDSA-P256
	Days          int             // default 365
	// LocalServer is the URL of the node's own API server. If it is set, the cluster has kubeadm's set of certificates, embedded
	// in kubeconfigs where kubeadm does so.
	LocalServer string
	// Loopback6 means that etcd is reached on the IPv6 loopback address.
	Loopback6 bool
}

// complete fills in a certificate's paths and options.
func (cl Inputs) complete(c Cert) Cert {
	at := cl.Layout.Leaf(c.Name)
	c.Path, c.KeyPath = at.Cert, at.Key
	if c.Conf != "" {
		c.Path = cl.Layout.ConfFile(c.Name)
		c.KeyPath = c.Path
	}
	c.Algorithm, c.Days = cmp.Or(cl.Algorithm, DefaultAlgorithm), cl.Days
	return c
}

// addressesOf returns the addresses on which a node's servers listen.
func (cl Inputs) addressesOf(n topology.Node) []string {
	if cl.Loopback6 {
		return []string{layout.Loopback, n.Address, "::1"}
	}
	return []string{layout.Loopback, n.Address}
}

// KubeletServing describes a kubelet's serving certificate. It is for serving only: a client certificate with this subject would be the
// node's identity, which the kubelet renews itself.
func KubeletServing(n topology.Node) Cert {
	return Cert{Name: KubeletServer, Issuer: KubernetesCA, CommonName: "system:node:" + n.Name, Organizations: []string{"system:nodes"},
		Server: true, DNS: []string{n.Name}, IPs: []string{n.Address}}
}

// Leaves returns the certificates that a node needs for its roles: control plane, kubelet and etcd member.
func Leaves(n topology.Node, cl Inputs) ([]Cert, error) {
	var out []Cert
	add := func(c Cert) { out = append(out, cl.complete(c)) }
	client := func(name string, ca CA, user string, groups ...string) {
		add(Cert{Name: name, Issuer: ca, CommonName: user, Organizations: groups, Client: true})
	}
	conf := func(name, server, user string, groups ...string) {
		add(Cert{Name: name, Issuer: KubernetesCA, CommonName: user, Organizations: groups, Client: true, Conf: server})
	}
	// server adds a serving certificate for the node's address and loopback.
	server := func(name string, ca CA, cn string, alsoClient bool) {
		add(Cert{Name: name, Issuer: ca, CommonName: cn, Server: true, Client: alsoClient,
			DNS: []string{"localhost", n.Name}, IPs: cl.addressesOf(n)})
	}

	if n.ControlPlane {
		api, err := apiServer(n, cl)
		if err != nil {
			return nil, fmt.Errorf("certificate of the API server on %s: %w", n.Name, err)
		}
		add(api)
		client(APIServerEtcdClient, EtcdCA, "kube-apiserver-etcd-client")
		client(APIServerKubeletClient, KubernetesCA, KubeletClientUser)
		client(FrontProxyClient, FrontProxyCA, FrontProxyUser)
		if cl.LocalServer != "" {
			conf(AdminConf, "https://"+cl.Endpoint, "kubernetes-admin", KubeadmAdmins)
			conf(ControllerManagerConf, cl.LocalServer, "system:kube-controller-manager")
			conf(SchedulerConf, cl.LocalServer, "system:kube-scheduler")
		} else {
			client(ControllerManagerClient, KubernetesCA, "system:kube-controller-manager")
			client(SchedulerClient, KubernetesCA, "system:kube-scheduler")
			server(ControllerManagerServer, KubernetesCA, "kube-controller-manager", false)
			server(SchedulerServer, KubernetesCA, "kube-scheduler", false)
		}
	}
	if n.ControlPlane || n.Worker {
		add(KubeletServing(n))
		if cl.LocalServer == "" { // otherwise kube-proxy's pods use their service account
			client(KubeProxyClient, KubernetesCA, "system:kube-proxy")
		}
	}
	if !n.Etcd {
		return out, nil
	}
	// Also a client certificate, because etcd's gRPC gateway connects to the server with it (etcd issue 9785).
	server(EtcdServer, EtcdCA, n.Name, true)
	// Both ends verify a peer's address (etcd's transport security guide, "Notes for TLS authentication").
	server(EtcdPeer, EtcdCA, n.Name, true)
	if !n.ControlPlane || cl.Layout.Leaf(EtcdHealthcheckClient) != cl.Layout.Leaf(APIServerEtcdClient) { // else the two share one file
		client(EtcdHealthcheckClient, EtcdCA, "kube-etcd-healthcheck-client")
	}
	return out, nil
}

// apiServer returns the serving certificate of one API server. It names every control plane node, so that a client with one
// server's address still trusts another to which a load balancer, a DNS name or a replacement routes it.
func apiServer(n topology.Node, cl Inputs) (Cert, error) {
	domain := cmp.Or(cl.DNSDomain, "cluster.local")
	c := Cert{Name: APIServer, Issuer: KubernetesCA, CommonName: "kube-apiserver", Server: true,
		DNS: []string{"kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc." + domain, "localhost"},
		IPs: []string{layout.Loopback}}
	sans := append([]string{n.Name, n.Address, hostOf(cl.Endpoint)}, cl.CertSANs...)
	for _, cp := range cl.ControlPlanes {
		sans = append(sans, cp.Name, cp.Address)
	}
	for _, cidr := range strings.Split(cl.ServiceCIDR, ",") {
		ip, err := firstAddress(cidr)
		if err != nil {
			return Cert{}, err
		}
		sans = append(sans, ip)
	}
	return c.WithSANs(sans...), nil
}

// hostOf returns the host in host:port, or the whole string if there is no port.
func hostOf(endpoint string) string {
	if h, _, err := net.SplitHostPort(endpoint); err == nil {
		return h
	}
	return strings.Trim(endpoint, "[]")
}

// firstAddress returns the API's Service address, the first in the range.
func firstAddress(cidr string) (string, error) {
	p, err := netip.ParsePrefix(strings.TrimSpace(cidr))
	if err != nil {
		return "", fmt.Errorf("the Service range %q is not a CIDR: correct spec.network.serviceCIDR", cidr)
	}
	return p.Masked().Addr().Next().String(), nil
}
