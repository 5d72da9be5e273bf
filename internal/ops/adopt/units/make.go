package units

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
)

// Options are what a person has said of the cluster.
type Options struct {
	Name string // "": kubernetes
	SSH  spec.SSH
	// Of are the addresses at which SSH finds hosts, and what is their own of it, by
	// the names by which they were reached.
	Of  map[string]spec.Host
	Now time.Time
	// CAKey is the key of the certificate authority, and CAKeyFile where it lies on the
	// operator's machine; nil and "": it lies on a control plane.
	CAKey     []byte
	CAKeyFile string
}

// maker turns what was found into a cluster file.
type maker struct {
	Cluster
	Options
	first Host // the control plane whose word is taken where all say the same
	file  spec.Cluster
	no    []string // why there is no file
}

func (m *maker) refuse(format string, args ...any) { m.no = append(m.no, fmt.Sprintf(format, args...)) }

// File is the cluster file. The error says all that stands in its way.
func (c Cluster) File(o Options) ([]byte, error) {
	m := &maker{Cluster: c, Options: o}
	m.compose()
	if len(m.no) > 0 {
		return nil, errors.New(strings.Join(m.no, "; also: "))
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
	}
	i := slices.IndexFunc(m.Hosts, func(h Host) bool { return h.runs(model.APIServer) })
	if i < 0 {
		m.refuse("no API server was found")
		return
	}
	if m.first = m.Hosts[i]; m.NodesErr != "" {
		m.refuse("the nodes are not known: %s", m.NodesErr)
		return
	}
	m.file = spec.Cluster{APIVersion: spec.APIVersion, Kind: spec.Kind, Metadata: spec.Metadata{Name: cmp.Or(m.Name, "kubernetes")}}
	s := &m.file.Spec
	s.Kubernetes, s.SSH = spec.Kubernetes{Version: m.Version}, m.SSH
	s.Encryption.Provider, s.Addons.OwnDNS = spec.EncryptionNone, true
	flag := m.first.flag
	s.Network = spec.Network{CNI: spec.CNINone, PodCIDR: flag("kube-controller-manager", "cluster-cidr"),
		ServiceCIDR: flag("kube-apiserver", "service-cluster-ip-range"), NodePortRange: flag("kube-apiserver", "service-node-port-range")}
	s.Network.ReadMaskSizes(func(name string) string { return flag("kube-controller-manager", name) })
	s.Adopted = &spec.Adopted{From: spec.FromUnits, Runs: map[string]spec.Values{}, Addresses: map[string]string{}}
	m.hosts()
	m.places()
	m.authorities()
	m.certificates()
	m.endpoint()
	for _, of := range []*map[string]string{&s.Adopted.Paths, &s.Adopted.Ports, &s.Adopted.Units, &s.Adopted.Addresses,
		&s.Adopted.Certificates} {
		if len(*of) == 0 {
			*of = nil // it says nothing
		}
	}
}

// program is what runs a component.
func program(v model.Component) string {
	if v == model.Nginx {
		return "nginx"
	}
	return v.String()
}

// runs says whether the host runs a component. An nginx that leads to no API server
// is somebody's web server.
func (h Host) runs(v model.Component) bool {
	s, is := h.Service(program(v))
	if v == model.Nginx {
		return is && h.door() != nil
	}
	return is && s.Unit != ""
}

// door is the nginx that leads to API servers; nil: there is none.
func (h Host) door() *Balancer {
	s, _ := h.Service("nginx")
	for i, b := range h.Balancers {
		if b.Kind == "nginx" && b.Path == s.config() && len(b.Pools) > 0 && b.Problem == "" {
			return &h.Balancers[i]
		}
	}
	return nil
}

// components are those that the file names.
func components() (out []model.Component) {
	for v := range model.NumComponents {
		if slices.Contains(spec.AdoptedKeys("Runs"), v.String()) {
			out = append(out, v)
		}
	}
	return out
}

func (m *maker) hosts() {
	s := &m.file.Spec
	for _, h := range m.Hosts {
		name := cmp.Or(m.Nodes[h.Address], strings.ToLower(h.Name))
		one := spec.Host{Name: name, Address: h.Address, Arch: spec.ArchKey(h.arch)}
		_, one.SecondAddress, _ = strings.Cut(h.flag("kubelet", "node-ip"), ",")
		if of, own := m.Of[h.by]; own {
			one.SSH = of.SSH
			if of.Address != h.Address {
				one.Address, one.InternalAddress = of.Address, h.Address
			}
		}
		switch node := h.runs(model.Kubelet); {
		case h.runs(model.APIServer) != h.runs(model.Etcd):
			m.refuse("%s runs only one of etcd and the API server, but clusters with hand-written units are only supported if every control plane "+
				"node runs both", name)
		case h.runs(model.APIServer) && node:
			one.Roles = []string{spec.RoleControlPlane, spec.RoleWorker}
		case h.runs(model.APIServer):
			one.Roles = []string{spec.RoleControlPlane}
			s.Adopted.Addresses[name] = h.Address
		case node:
			one.Roles = []string{spec.RoleWorker}
		default:
			continue // a load balancer's host, or none of the cluster's
		}
		s.Hosts, s.Adopted.Hosts = append(s.Hosts, one), append(s.Adopted.Hosts, name)
		for _, v := range components() {
			if h.runs(v) {
				s.Adopted.Runs[v.String()] = append(s.Adopted.Runs[v.String()], name)
			}
		}
	}
}

// endpoint is what kubelets use, or without any the administrators of the first
// control plane.
func (m *maker) endpoint() {
	s, server := &m.file.Spec, ""
	for _, h := range m.Hosts {
		at := h.flag("kubelet", "kubeconfig")
		for _, c := range h.Confs {
			if c.Path == at && c.Server != "" {
				server = cmp.Or(server, c.Server)
			}
		}
	}
	for _, c := range m.first.Confs {
		server = cmp.Or(server, c.Server)
	}
	u, err := url.Parse(server)
	if err != nil || u.Hostname() == "" {
		m.refuse("no kubelet or administrator kubeconfig specifies a server")
		return
	}
	planes := m.masters()
	at, ip := net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443")), net.ParseIP(u.Hostname())
	switch local := u.Hostname() == "localhost" || ip != nil && ip.IsLoopback(); {
	case local && len(s.Adopted.Runs[model.Nginx.String()]) > 0:
		s.LoadBalancer.Kind, s.ControlPlaneEndpoint = spec.NginxBalancer, at
	case local:
		m.refuse("clients use %s, but no nginx with its own unit was found listening there: other node-local load balancers are not "+
			"supported yet", at)
	case len(planes) == 1 && u.Hostname() == m.first.Address:
		s.LoadBalancer.Kind = spec.NoBalancer
	default:
		s.LoadBalancer.Kind, s.ControlPlaneEndpoint = spec.ExternalBalancer, at
	}
	if s.LoadBalancer.Kind != spec.NginxBalancer { // whatever else it does is not the cluster's
		delete(s.Adopted.Runs, model.Nginx.String())
	}
}

// usual is the layout before what the file says of it.
func usual(pki string) layout.Layout {
	return layout.Systemd().With(map[string]string{"pki": pki}, nil, nil)
}
