package adopt

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/clone"
	"quorate.dev/quorate/internal/util/lists"
)

// splitServer returns the host and port of a kubeconfig's server URL.
func splitServer(server string) (name, port string) {
	u, err := url.Parse(server)
	if err != nil {
		return "", ""
	}
	return u.Hostname(), cmp.Or(u.Port(), "443")
}

// isLoopback reports whether a name or address refers to the host's loopback interface.
func (s Seen) isLoopback(name string) bool {
	return name == "localhost" || net.ParseIP(cmp.Or(s.mapped(name), name)).IsLoopback()
}

func every[T any](all []T, is func(T) bool) bool {
	return len(all) > 0 && len(lists.Where(all, is)) == len(all)
}

// nodes returns the nodes that could be inspected.
func (f Survey) nodes() []Machine {
	return lists.Where(f.reached(), func(x Machine) bool { return x.Node != nil })
}

func (m *maker) apiPort() string {
	return cmp.Or(m.first.Seen.Flag("kube-apiserver", "secure-port"), layout.Kubeadm().APIServer.Port)
}

// endpoint returns kubeadm's controlPlaneEndpoint with a port, or "".
func (m *maker) endpoint() string {
	e := m.cc.ControlPlaneEndpoint
	if _, _, err := net.SplitHostPort(e); err != nil && e != "" {
		e = net.JoinHostPort(strings.Trim(e, "[]"), m.apiPort()) // kubeadm's default
	}
	return e
}

// loadBalancer sets the endpoint and the load balancer kind from how the nodes really reach the API servers.
func (m *maker) loadBalancer() {
	s := &m.file.Spec
	s.ControlPlaneEndpoint, s.LoadBalancer.Kind = m.endpoint(), spec.ExternalBalancer
	if s.ControlPlaneEndpoint == "" {
		s.LoadBalancer.Kind = spec.NoBalancer
	}
	m.access = m.describeEndpoint()
	name, _, _ := net.SplitHostPort(m.endpoint())
	planes := lists.Where(m.Machines, Machine.ControlPlane)
	target, pinned := lists.Find(planes, func(p Machine) bool { return m.alwaysLeadsTo(name, p) })
	switch {
	case m.usesLoopback():
		if !m.workerProxies() {
			return
		}
		if s.LoadBalancer.Kind = spec.LocalBalancer; s.ControlPlaneEndpoint != "" && !m.isLocalName() {
			m.note("", "the file omits kubeadm's controlPlaneEndpoint %s, because the nodes connect through loopback", "", m.endpoint())
			s.ControlPlaneEndpoint = ""
		}
	case slices.ContainsFunc(m.nodes(), m.balancesItself):
		m.access = "a static pod on each worker, which has the API servers in its arguments"
		m.warn("", "quorate does not update those lists, and new nodes cannot reach the endpoint",
			"set loadBalancer.kind: local before you add or remove nodes; each node then reaches all API servers through loopback",
			"workers reach the endpoint %s through their own load balancer pods", m.endpoint())
	case pinned && len(planes) == 1 && m.isLocalName() && m.cc.Etcd.External == nil:
		// In a plain kubeadm cluster, such a name is usually a placeholder for a load balancer that its owner adds later.
		m.note("", "/etc/hosts maps the endpoint %s to %s on every node", "before you add control plane nodes, point the name to a "+
			"load balancer, or set loadBalancer.kind: local so that each node reaches all API servers through loopback", name, target.Name)
	case pinned && len(planes) == 1 && m.isLocalName():
		if m.workerProxies() {
			s.LoadBalancer.Kind = spec.LocalBalancer
		}
	case pinned && len(planes) > 1 && m.endpoint() == net.JoinHostPort(name, m.apiPort()):
		fix := "give the cluster a highly available endpoint, for example with loadBalancer.kind: builtin"
		if m.isLocalName() {
			fix = "set loadBalancer.kind: local and apply; each node then reaches all API servers through its own loopback address"
		}
		m.warn("", target.Name+" is a single point of failure: without it, clients of the endpoint lose access to the API", fix,
			"the endpoint %s points only to %s, although there are %d control plane nodes", m.endpoint(), target.Name, len(planes))
	}
}

// alwaysLeadsTo reports whether a name is one node's address, or is mapped to that node by /etc/hosts. Other control plane nodes may map it
// to themselves.
func (m *maker) alwaysLeadsTo(name string, target Machine) bool {
	if name == target.Internal || name == target.Address && target.Seen.virtualIP() == "" {
		return true
	}
	others := lists.Where(m.nodes(), func(x Machine) bool {
		return !x.ControlPlane() || !x.Seen.isLoopback(name) && x.Seen.mapped(name) != x.Internal
	})
	if len(others) == 0 {
		return len(m.nodes()) == 1 && m.nodes()[0].Name == target.Name
	}
	return every(others, func(x Machine) bool { return x.Seen.mapped(name) == target.Internal })
}

// balancesItself reports whether a node has a static pod with both the endpoint's address and an API server's among its arguments.
func (m *maker) balancesItself(x Machine) bool {
	name, port, _ := net.SplitHostPort(m.endpoint())
	virtual := net.JoinHostPort(cmp.Or(x.Seen.mapped(name), name), port)
	for file := range x.Seen.staticPods() {
		servers := clone.Servers(x.Seen.Files[file])
		if slices.Contains(servers, virtual) && slices.ContainsFunc(servers, func(s string) bool { return s != virtual && m.isAPIServer(x, s) }) {
			return true
		}
	}
	return false
}

// isAPIServer reports whether a host:port pair in a file on x is one of the API servers.
func (m *maker) isAPIServer(x Machine, address string) bool {
	name, port, _ := net.SplitHostPort(address)
	return port == m.apiPort() && m.isControlPlane(cmp.Or(x.Seen.mapped(name), name))
}

// isLocalName reports whether the endpoint can be kept with kind local: it is a dedicated name with the API servers' port, and every
// node's /etc/hosts maps it to loopback or to a control plane node.
func (m *maker) isLocalName() bool {
	name, port, _ := net.SplitHostPort(m.endpoint())
	if port != m.apiPort() || name == "localhost" || slices.Contains(names(m.Machines), name) {
		return false
	}
	return every(m.nodes(), func(x Machine) bool {
		address := x.Seen.mapped(name)
		return address != "" && (x.Seen.isLoopback(address) || m.isControlPlane(address))
	})
}

func (m *maker) isControlPlane(name string) bool {
	return slices.ContainsFunc(m.Machines, func(x Machine) bool { return x.ControlPlane() && (x.Internal == name || x.Name == name) })
}

// usesLoopback reports whether kube-proxy or the kubelets connect to their own node at the API servers' port.
func (m *maker) usesLoopback() bool {
	local := func(x Machine, server string) bool {
		name, port := splitServer(server)
		return port == m.apiPort() && x.Seen.isLoopback(name)
	}
	if every(m.nodes(), func(x Machine) bool { return local(x, m.API.KubeProxyServer) }) {
		return true
	}
	nodes := lists.Where(m.nodes(), Machine.isWorker)
	if m.API.KubeProxyServer == "" && !slices.ContainsFunc(m.Machines, Machine.isWorker) {
		nodes = m.nodes()
	}
	return every(nodes, func(x Machine) bool { return local(x, x.Seen.Server) })
}

// workerProxies records the workers' own proxies in the file. It returns false if quorate could not keep them up to date.
func (m *maker) workerProxies() bool {
	port, first := m.apiPort(), proxy{}
	var hosts, unreached []string
	refuse := func(host, format string, args ...any) bool {
		m.warn(host, "the load balancer counts as external: quorate does not update its servers, and a new worker has nothing on port "+port,
			"move the cluster to loadBalancer.kind: builtin before you add or remove nodes", format, args...)
		return false
	}
	for _, x := range lists.Where(m.Machines, Machine.isWorker) {
		p, found := x.Seen.apiProxy(port, func(address string) bool { return m.isAPIServer(x, address) })
		switch {
		case x.Seen.Err != nil:
			unreached = append(unreached, x.Name)
		case !found && x.Seen.listens(port) != "":
			return refuse(x.Name, "%s listens on port %s, but no nginx or HAProxy configuration that lists the API servers was found",
				x.Seen.listens(port), port)
		case found && len(hosts) > 0 && (p.Config != first.Config || p.Unit != first.Unit):
			return refuse(x.Name, "its proxy is %s, but that of %s is %s", p, hosts[0], first)
		case found:
			first, hosts = p, append(hosts, x.Name)
		}
	}
	if m.usesLoopback() {
		m.access = "each node connects to its own loopback address at port " + port
	}
	if len(hosts) == 0 {
		return true
	}
	m.proxy, m.access = first, fmt.Sprintf("%s; %s on %s", m.access, first, strings.Join(hosts, ", "))
	for _, name := range unreached {
		m.warn(name, "", "if it has none, remove it from spec.adopted.runs.front-door", "assumed to have the same proxy as %s", hosts[0])
	}
	a := m.file.Spec.Adopted
	a.Runs = map[string]spec.Values{model.Nginx.String(): lists.Set(append(hosts, unreached...))}
	override(&a.Paths, "loadBalancer", first.Config, "")
	override(&a.Units, model.Nginx.String(), first.Unit, "")
	return true
}

// describeEndpoint describes what serves kubeadm's endpoint, as far as the hosts reveal it.
func (m *maker) describeEndpoint() string {
	name, port, err := net.SplitHostPort(m.endpoint())
	if err != nil {
		return "no load balancer: the kubelets connect to one API server"
	}
	address, source := name, ""
	for _, x := range slices.Concat(lists.Where(m.nodes(), Machine.isWorker), m.nodes()) {
		if mapped := x.Seen.mapped(name); mapped != "" {
			address, source = mapped, fmt.Sprintf("/etc/hosts maps %s to %s: ", name, mapped)
			break
		}
		if server, _ := splitServer(x.Seen.Server); server == name && len(x.Seen.Resolved) > 0 {
			address, source = x.Seen.Resolved[0], fmt.Sprintf("%s resolves to %s: ", name, x.Seen.Resolved[0])
			break
		}
	}
	return source + m.describeAddress(address, port)
}

func (m *maker) describeAddress(address, port string) string {
	for _, x := range m.reached() {
		listener := cmp.Or(x.Seen.listens(port), "nothing") + " listens on port " + port
		switch {
		case x.Seen.isLoopback(address) && x.Seen.listens(port) != "":
			return fmt.Sprintf("each node itself (on %s, %s)", x.Name, listener)
		case address == x.Internal:
			return fmt.Sprintf("%s itself (%s)", x.Name, listener)
		case x.Seen.has(address) && x.Seen.virtualIP() != "":
			return fmt.Sprintf("a virtual IP managed by %s, now on %s (%s)", x.Seen.virtualIP(), x.Name, listener)
		case x.Seen.has(address):
			return fmt.Sprintf("a second address of %s (%s)", x.Name, listener)
		}
	}
	return "an external load balancer (no inspected host has that address)"
}
