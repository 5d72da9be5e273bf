package units

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// Cluster is everything that was observed about a cluster.
type Cluster struct {
	Hosts []Host `json:"hosts"`
	// Nodes maps each registered node's address to its name. NodesErr explains why the nodes could not be listed.
	Nodes    map[string]string `json:"nodes"`
	NodesErr string            `json:"nodesProblem,omitempty"`
	Version  string            `json:"version,omitempty"` // of the API server that was queried
	stored   string            // the source of the nodes, or "" if an API server listed them

	etcdVersion string
	repelPods   []string // the addresses of the nodes that are cordoned or tainted
}

func (c *Cluster) addNode(n kubeapi.NodeStatus) {
	c.Nodes[n.Address] = n.Name
	if n.RepelsPods() {
		c.repelPods = append(c.repelPods, n.Address)
	}
}

// Find inspects the seeds, and then the hosts that they refer to: in the flags of etcd and the API servers, as load balancer backends,
// and as nodes. connect opens a connection to a discovered host; if it is nil, only the seeds are inspected. caKey is the same as
// Options.CAKey.
func Find(ctx context.Context, seeds []host.Host, caKey []byte, connect func(name, address string) host.Host) Cluster {
	c := Cluster{Hosts: inspectAll(ctx, seeds), Nodes: map[string]string{}}
	c.askNodes(ctx, seeds, caKey)
	c.askEtcdVersion(ctx, seeds)
	for range 2 { // discovered hosts may refer to further hosts
		if connect == nil {
			break
		}
		var more []host.Host
		var at []string
		for _, address := range c.named() {
			if !slices.ContainsFunc(c.Hosts, func(h Host) bool { return h.Address == address || slices.Contains(h.addresses, address) }) {
				more, at = append(more, connect(cmp.Or(c.Nodes[address], address), address)), append(at, address)
			}
		}
		for i, h := range inspectAll(ctx, more) {
			h.Address = at[i]
			c.Hosts = append(c.Hosts, h)
			_ = more[i].Close() // nothing was written
		}
	}
	c.dropLeftovers()
	c.findStoppedDockershims()
	c.dropUnrelatedEtcds()
	for i, h := range c.Hosts {
		if h.Address == "" {
			c.Hosts[i].Address = h.own(c.named())
		}
	}
	slices.SortStableFunc(c.Hosts, func(a, b Host) int {
		return 2*(rank(a)-rank(b)) + strings.Compare(a.Name, b.Name)
	})
	return c
}

// rank sorts control plane nodes first.
func rank(h Host) int {
	if _, is := h.Service("kube-apiserver"); is {
		return 0
	}
	return 1
}

func inspectAll(ctx context.Context, hosts []host.Host) []Host {
	out := make([]Host, len(hosts))
	host.Each(hosts, func(i int, h host.Host) { out[i] = Inspect(ctx, h) })
	return out
}

// own returns the first of the named addresses that belongs to the host, or else the host's first address.
func (h Host) own(named []string) string {
	for _, a := range named {
		if slices.Contains(h.addresses, a) {
			return a
		}
	}
	if len(h.addresses) > 0 {
		return h.addresses[0]
	}
	return ""
}

// named returns the sorted host addresses that appear in the cluster's flags, load balancers and nodes.
func (c Cluster) named() (out []string) {
	add := func(at string) {
		at = etcd.HostOf(at)
		if ip := net.ParseIP(at); ip != nil && !ip.IsLoopback() && !ip.IsUnspecified() && !slices.Contains(out, at) {
			out = append(out, at)
		}
	}
	for _, h := range c.Hosts {
		for _, s := range h.Services {
			for _, at := range s.flags.List("etcd-servers") {
				add(at)
			}
			for _, at := range s.initialCluster() {
				add(at)
			}
			add(s.flags.One("advertise-address"))
		}
		for _, b := range h.Balancers {
			for _, p := range lists.Where(b.Pools, c.uses) {
				for _, at := range p.Servers {
					add(at)
				}
			}
		}
	}
	for address := range c.Nodes {
		add(address)
	}
	slices.Sort(out)
	return out
}

// uses reports whether a pool may lead to the cluster's API servers or etcd. The same load balancer may serve unrelated machines.
func (c Cluster) uses(p Pool) bool {
	inheritsPort := slices.ContainsFunc(p.Servers, func(server string) bool { return net.ParseIP(server) != nil })
	if inheritsPort {
		return true
	}

	isOn := func(port string) bool { return hasPort(p.Servers, port) || hasPort(p.listen, port) }
	isTargetOf := func(address string) bool {
		server, err := url.Parse(address)
		return err != nil || address != "" && isOn(portOf(server))
	}

	return slices.ContainsFunc(c.Hosts, func(h Host) bool {
		api, runs := h.Service("kube-apiserver")
		leadsToAPI := runs && isOn(cmp.Or(api.flags.One("secure-port"), "6443"))
		hasClients := slices.ContainsFunc(h.Confs, func(k Kubeconfig) bool { return isTargetOf(k.Server) })
		return leadsToAPI || hasClients || slices.ContainsFunc(api.flags.List("etcd-servers"), isTargetOf)
	})
}

// askNodes lists the nodes through an API server, using the credentials of the controller manager on the same host. They are held in
// memory only.
func (c *Cluster) askNodes(ctx context.Context, seeds []host.Host, caKey []byte) {
	c.NodesErr = "no API server was found"
	for i, h := range c.Hosts {
		if _, serves := h.Service("kube-apiserver"); !serves {
			continue
		}
		nodes, version, err := nodesOf(ctx, seeds[i], h)
		if err != nil {
			c.NodesErr = fmt.Sprintf("query the API server on %s: %v", h.Name, err)
			if c.Expired() || errors.Is(err, errNoCredentials) {
				if err = c.fromEtcd(ctx, seeds[i], h, caKey); err == nil {
					return
				}
				c.NodesErr += "; " + err.Error()
			}
			continue
		}
		c.NodesErr, c.Version = "", version
		for _, n := range nodes {
			c.addNode(n)
		}
		return
	}
}

// errNoCredentials is usual in old clusters, whose controller managers use the API server's insecure port.
var errNoCredentials = errors.New("no controller-manager with a kubeconfig and a client certificate runs on the same host")

// nodesOf queries a host's API server for the nodes and for its version.
func nodesOf(ctx context.Context, h host.Host, seen Host) (nodes []kubeapi.NodeStatus, version string, err error) {
	file := seen.flag("kube-controller-manager", "kubeconfig")
	if file == "" {
		return nil, "", errNoCredentials
	}
	ctx, cancel := limits.With(ctx, limits.Inspect)
	defer cancel()
	ca, cert, key, err := kubeconfig.Credentials(ctx, h, file)
	if err != nil {
		return nil, "", err
	}
	if len(cert) == 0 {
		return nil, "", errNoCredentials
	}
	bind, port := seen.flag("kube-apiserver", "bind-address"), cmp.Or(seen.flag("kube-apiserver", "secure-port"), "6443")
	if ip := net.ParseIP(bind); ip == nil || ip.IsUnspecified() {
		bind = layout.Loopback
	}
	client, err := kubeapi.Connect(h, net.JoinHostPort(bind, port), "kubernetes", kubeapi.Credentials{CA: ca, Cert: cert, Key: key})
	if err != nil {
		return nil, "", err
	}
	defer client.Close()
	var is struct{ GitVersion string }
	raw, err := client.Rest.Get().AbsPath("/version").Do(ctx).Raw()
	if err == nil {
		err = json.Unmarshal(raw, &is)
	}
	if err != nil {
		return nil, "", err
	}
	nodes, err = client.Nodes(ctx)
	return nodes, is.GitVersion, err
}
