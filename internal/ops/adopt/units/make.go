package units

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/lists"
)

// Options holds what the user specified about the cluster.
type Options struct {
	Name string // defaults to "kubernetes"
	SSH  spec.SSH
	// Of holds each host's SSH address and settings, keyed by the name under which quorate connected to it.
	Of  map[string]spec.Host
	Now time.Time
	// CAKey is the CA's private key, and CAKeyFile its path on the operator's machine. Both are empty if the key is stored on a control
	// plane node.
	CAKey     []byte
	CAKeyFile string
}

// maker turns an inspected cluster into a cluster file.
type maker struct {
	Cluster
	Options
	first Host // the control plane node that supplies the values which should be equal on all
	file  spec.Cluster
	no    []string // the reasons why no file can be written
}

func (m *maker) refuse(format string, args ...any) { m.no = append(m.no, fmt.Sprintf(format, args...)) }

// refusals are the reasons why no file can be written.
type refusals []string

func (r refusals) Error() string { return strings.Join(r, "; also: ") }

// File returns the cluster file, or an error that lists every reason why none can be written.
func (c Cluster) File(o Options) ([]byte, error) {
	m := &maker{Cluster: c, Options: o}
	m.compose()
	if len(m.no) > 0 {
		return nil, refusals(m.no)
	}
	head := fmt.Sprintf("# Written by quorate adopt on %s. Anything not specified here keeps its existing configuration.\n",
		o.Now.UTC().Format(time.DateOnly))
	body, err := spec.Marshal(&m.file)
	if err != nil {
		return nil, err
	}
	text := append([]byte(head), body...)
	if _, _, err := spec.Parse("this cluster's file", text); err != nil {
		return nil, fmt.Errorf("the file would not be valid:\n%w", err)
	}
	return text, nil
}

func (m *maker) compose() {
	for _, h := range m.Hosts {
		if h.Problem != "" {
			m.refuse("%s could not be inspected (%s), and the file must list what runs on it; fix that, then run adopt again", h.Name, h.Problem)
		}
		if units := h.etcdUnits(); len(units) > 1 && h.runs(model.APIServer) {
			m.refuse("%s has the etcd units %s, and --etcd-servers does not show which one its API server uses; list that member's client URL "+
				"there, or stop and disable the other units, then run adopt again", h.Name, strings.Join(units, ", "))
		}
	}
	i := slices.IndexFunc(m.Hosts, func(h Host) bool { return h.runs(model.APIServer) })
	if i < 0 {
		m.refuse("no API server was found; if its unit is stopped or failing, bring it back (journalctl shows the cause), and adopt again")
		return
	}
	if m.first = m.Hosts[i]; m.NodesErr != "" {
		m.refuse("the nodes are not known: %s; bring one API server back (journalctl shows why its unit or etcd's fails), and adopt again",
			m.NodesErr)
		return
	}
	if !slices.ContainsFunc(m.Hosts, func(h Host) bool { return h.runs(model.Etcd) }) {
		m.refuse("no host runs etcd as a systemd unit; if its members are on other hosts, name each with --host, and adopt again")
		return
	}
	m.checkMembers()
	m.file = spec.Cluster{APIVersion: spec.APIVersion, Kind: spec.Kind, Metadata: spec.Metadata{Name: cmp.Or(m.Name, "kubernetes")}}
	s := &m.file.Spec
	s.Kubernetes, s.SSH = spec.Kubernetes{Version: service.ImageVersion(":" + m.Version)}, m.SSH
	s.Encryption.Provider, s.Addons.OwnDNS = spec.EncryptionNone, true
	flag := m.first.flag
	s.Network = spec.Network{CNI: spec.CNINone, PodCIDR: flag("kube-controller-manager", "cluster-cidr"),
		ServiceCIDR: m.serviceCIDR(), NodePortRange: flag("kube-apiserver", "service-node-port-range")}
	s.Network.ClearHostBits()
	s.Network.ReadMaskSizes(func(name string) string { return flag("kube-controller-manager", name) })
	s.Adopted = &spec.Adopted{From: spec.FromUnits, Runs: map[string]spec.Values{}, Addresses: map[string]string{}}
	m.ignoreOtherBalancers()
	m.hosts()
	m.places()
	m.recordPorts()
	m.etcdListeners()
	m.localCAKey()
	m.certificates()
	m.endpoint()
	s.RecordAdoptedEtcd(m.etcdVersion)
	for _, of := range []*map[string]string{&s.Adopted.Paths, &s.Adopted.Ports, &s.Adopted.Units, &s.Adopted.Addresses,
		&s.Adopted.Certificates} {
		if len(*of) == 0 {
			*of = nil // omit it from the file
		}
	}
}

// serviceCIDR falls back on the API server's own default, unless a host is in that range, which the cluster file does not allow.
func (m *maker) serviceCIDR() string {
	cidr := m.first.flag("kube-apiserver", "service-cluster-ip-range")
	if cidr != "" || slices.ContainsFunc(m.Hosts, func(h Host) bool { return strings.HasPrefix(h.Address, "10.0.0.") }) {
		return cidr
	}
	return "10.0.0.0/24"
}

// program returns the name of a component's binary.
func (h Host) program(v model.Component) string {
	if v == model.Containerd && h.docker {
		return "dockerd"
	}
	if v == model.Nginx {
		return "nginx"
	}
	return v.String()
}

// runs reports whether the host runs a component. An nginx counts only if it is a load balancer, not a plain web server.
func (h Host) runs(v model.Component) bool {
	s, is := h.Service(h.program(v))
	if _, docker := h.Service("dockerd"); v == model.Containerd && docker && !h.runs(model.Kubelet) {
		return false // it only serves Docker's own containers
	}
	if v == model.Nginx {
		return is && h.nginx() != nil
	}
	return is && s.Unit != ""
}

// ignoreOtherBalancers forgets the load balancers that neither forward to the API server's port nor listen on the port that clients use,
// such as one for an ingress controller.
func (m *maker) ignoreOtherBalancers() {
	port := ""
	if servers := m.servers(); len(servers) > 0 {
		port = portOf(servers[0])
	}
	toAPI := func(p Pool) bool { return hasPort(p.Servers, m.apiPort()) || hasPort(p.listen, port) }
	only := func(h Host) Host {
		h.Balancers = lists.Where(h.Balancers, func(b Balancer) bool { return slices.ContainsFunc(b.Pools, toAPI) })
		h.Services = lists.Where(h.Services, func(s Service) bool {
			return s.Component != "nginx" || slices.ContainsFunc(h.Balancers, func(b Balancer) bool { return b.Path == s.config() })
		})
		return h
	}
	m.Hosts, m.first = lists.Map(m.Hosts, only), only(m.first)
}

func hasPort(addresses []string, port string) bool {
	return slices.ContainsFunc(addresses, func(a string) bool { return strings.HasSuffix(":"+a, ":"+port) })
}

func (m *maker) apiPort() string {
	return cmp.Or(m.first.flag("kube-apiserver", "secure-port"), "6443")
}

// nginx returns the configuration of the host's nginx if it has backends, or else nil.
func (h Host) nginx() *Balancer {
	s, _ := h.Service("nginx")
	for i, b := range h.Balancers {
		if b.Kind == "nginx" && b.Path == s.config() && len(b.Pools) > 0 && b.Problem == "" {
			return &h.Balancers[i]
		}
	}
	return nil
}

// components returns the components that spec.adopted.runs can list.
func components() (out []model.Component) {
	for v := range model.NumComponents {
		if slices.Contains(spec.AdoptedKeys("Runs"), v.String()) {
			out = append(out, v)
		}
	}
	return out
}

// reserved reports whether pods are kept off a control plane node, and have a worker to run on.
func (m *maker) reserved(h Host) bool {
	return slices.Contains(m.repelPods, h.Address) && m.hasWorkers()
}

func (c Cluster) hasWorkers() bool {
	return slices.ContainsFunc(c.Hosts, func(h Host) bool { return h.runs(model.Kubelet) && !h.runs(model.APIServer) })
}

func (m *maker) nameOf(h Host) string { return cmp.Or(m.Nodes[h.Address], strings.ToLower(h.Name)) }

// roles returns none for a load balancer host, or one that is not part of the cluster.
func (m *maker) roles(h Host) (roles []string) {
	if h.runs(model.APIServer) {
		roles = append(roles, spec.RoleControlPlane)
	}
	if h.runs(model.Etcd) && m.file.Spec.Adopted.EtcdUnit {
		roles = append(roles, spec.RoleEtcd)
	}
	if reserved := h.runs(model.APIServer) && m.reserved(h); h.runs(model.Kubelet) && !reserved {
		roles = append(roles, spec.RoleWorker)
	}
	return roles
}

func (m *maker) hosts() {
	s := &m.file.Spec
	if slices.ContainsFunc(m.Hosts, func(h Host) bool { return h.runs(model.APIServer) != h.runs(model.Etcd) }) {
		s.Etcd.Topology = spec.TopologyExternal
		s.Adopted.EtcdUnit = true
	}

	for _, h := range m.Hosts {
		name := m.nameOf(h)
		one := spec.Host{Name: name, Address: h.Address, Arch: spec.ArchKey(h.arch), Roles: m.roles(h)}
		if len(one.Roles) == 0 {
			continue
		}
		_, one.SecondAddress, _ = strings.Cut(h.flag("kubelet", "node-ip"), ",")
		if of, own := m.Of[h.by]; own {
			one.SSH = of.SSH
			if of.Address != h.Address {
				one.Address, one.InternalAddress = of.Address, h.Address
			}
		}

		s.Hosts, s.Adopted.Hosts = append(s.Hosts, one), append(s.Adopted.Hosts, name)
		if !h.runs(model.Kubelet) {
			s.Adopted.Addresses[name] = h.Address
		}
		for _, v := range components() {
			if h.runs(v) {
				s.Adopted.Runs[v.String()] = append(s.Adopted.Runs[v.String()], name)
			}
		}
	}
}

// servers returns the addresses in the kubelets' kubeconfigs or, if there are none, in the kubeconfigs on the first control plane node.
func (m *maker) servers() (all []*url.URL) {
	var confs []Kubeconfig
	for _, h := range m.Hosts {
		at := h.flag("kubelet", "kubeconfig")
		confs = append(confs, lists.Where(h.Confs, func(c Kubeconfig) bool { return c.Path == at && c.Server != "" })...)
	}
	if len(confs) == 0 {
		confs = m.first.Confs
	}

	for _, c := range confs {
		if u, err := url.Parse(c.Server); err == nil && u.Hostname() != "" {
			all = append(all, u)
		}
	}
	return all
}

func portOf(server *url.URL) string { return cmp.Or(server.Port(), "443") }

func isRemote(server *url.URL) bool { return !etcd.OnLoopback(server.String()) }

// endpoint records the endpoint and the load balancer kind.
func (m *maker) endpoint() {
	s, servers := &m.file.Spec, m.servers()
	if len(servers) == 0 {
		m.refuse("no kubelet or administrator kubeconfig specifies a server")
		return
	}

	server := servers[0]
	if !isRemote(server) && len(s.Adopted.Runs[model.Nginx.String()]) > 0 {
		s.LoadBalancer.Kind = spec.NginxBalancer
		s.ControlPlaneEndpoint = net.JoinHostPort(server.Hostname(), portOf(server))
		return
	}
	delete(s.Adopted.Runs, model.Nginx.String()) // any nginx is unrelated to the cluster

	if remote, ok := lists.Find(servers, isRemote); ok { // control plane nodes may use their own API servers
		server = remote
	}
	usesOwnServer := !isRemote(server) && portOf(server) == m.apiPort() && !m.hasWorkers()
	if len(m.controlPlanes()) == 1 && (server.Hostname() == m.first.Address || usesOwnServer) {
		s.LoadBalancer.Kind = spec.NoBalancer
		return
	}
	s.LoadBalancer.Kind = spec.ExternalBalancer
	s.ControlPlaneEndpoint = net.JoinHostPort(server.Hostname(), portOf(server))
}

// usual returns the default layout for a PKI directory, before the file's other overrides.
func usual(pki string) layout.Layout {
	return layout.Systemd().With(map[string]string{"pki": pki}, nil, nil)
}
