package spec

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// Runs reports whether a component runs on a host, as far as spec.adopted.runs decides that. It is always true unless the cluster has
// hand-written units, where a new host runs the same components as its Templates.
func (c *Cluster) Runs(host string, v model.Component) bool {
	return !c.Spec.Origins().Cloned(model.Kubelet) || slices.ContainsFunc(c.Templates(host), func(name string) bool {
		return slices.Contains(c.Spec.Adopted.Runs[v.String()], name)
	})
}

// Templates returns the adopted hosts that a host can be cloned from: the host itself if it is adopted, or else those with its roles. For
// a worker, hosts that are only workers are preferred.
func (c *Cluster) Templates(host string) (out []string) {
	if c.IsFound(host) {
		return []string{host}
	}
	a := c.Spec.Adopted
	h, _ := c.Host(host)
	planes, nodes := a.Runs[model.APIServer.String()], a.Runs[model.Kubelet.String()]
	if h.Has(RoleControlPlane) {
		out = slices.Clone(planes)
	}
	if h.Has(RoleEtcd) && a.EtcdUnit {
		out = lists.Add(out, a.Runs[model.Etcd.String()]...)
	}
	if !h.Has(RoleWorker) {
		return out
	}
	if out = append(out, lists.Without(nodes, planes)...); len(out) == 0 {
		return nodes
	}
	return out
}

// OtherLayouts returns the hosts whose entries in hostPaths or hostUnits rule out the operations that need one layout. A worker that only
// keeps its kubelet's kubeconfig elsewhere, as after TLS bootstrapping, does not count while there is another one to clone.
func (c *Cluster) OtherLayouts() []string {
	a := c.Spec.adopted()
	differ := lists.Set(slices.AppendSeq(slices.Collect(maps.Keys(a.HostPaths)), maps.Keys(a.HostUnits)))

	isWorker := func(name string) bool {
		return slices.Contains(a.Hosts, name) && !slices.Contains(a.Runs[model.APIServer.String()], name) &&
			!slices.Contains(a.Runs[model.Etcd.String()], name)
	}
	canBeCloned := func(h Host) bool { return isWorker(h.Name) && !slices.Contains(differ, h.Name) }
	if !slices.ContainsFunc(c.Spec.Hosts, canBeCloned) {
		return differ
	}

	return slices.DeleteFunc(differ, func(name string) bool {
		paths := a.HostPaths[name]
		return isWorker(name) && len(a.HostUnits[name]) == 0 && len(paths) == 1 && paths["kubeletKubeconfig"] != ""
	})
}

// FoundAt returns the name of the adopted host at an address, among those that are not nodes. It returns "" if there is none, or if the
// file now gives that host another address.
func (c *Cluster) FoundAt(address string) string {
	for name, at := range c.Spec.adopted().Addresses {
		if h, listed := c.Host(name); at == address && (!listed || h.Address == at) {
			return name
		}
	}
	return ""
}

// FoundAddress returns the address that the file records for an adopted host that is not a node, or "".
func (c *Cluster) FoundAddress(name string) string { return c.Spec.adopted().Addresses[name] }

var plainPath = regexp.MustCompile(`^(/[A-Za-z0-9_.@+-]+)+$`)

// validateAdoptedLists checks the addresses, certificates and components of the adopted hosts.
func validateAdoptedLists(r *report, a *Adopted) {
	for _, name := range sorted(a.Addresses) {
		if _, err := netip.ParseAddr(a.Addresses[name]); err != nil || !slices.Contains(a.Hosts, name) {
			r.bad(child("spec.adopted.addresses", name), "the address of a host in spec.adopted.hosts", "%s is not valid", shown(a.Addresses[name]))
		}
	}
	for _, cert := range sorted(a.Certificates) {
		for _, p := range []string{cert, a.Certificates[cert]} {
			if !plainPath.MatchString(p) {
				r.bad(child("spec.adopted.certificates", cert), "absolute paths without spaces", "%s is not valid", shown(p))
			}
		}
	}
	for _, v := range sorted(a.Runs) {
		if known := AdoptedKeys("Runs"); !slices.Contains(known, v) {
			r.bad(child("spec.adopted.runs", v), oneOf(known), "unknown key%s", didYouMean(v, known))
		}
		for _, name := range a.Runs[v] {
			if !slices.Contains(a.Hosts, name) {
				r.bad(child("spec.adopted.runs", v), "hosts in spec.adopted.hosts", "%s is not valid", shown(name))
			}
		}
	}
}

// validateAdoptedUnits applies the rules for a cluster of hand-written units.
func validateAdoptedUnits(r *report, c *Cluster) {
	if c.Spec.Adopted.EtcdUnit && c.Spec.Etcd.Topology != TopologyExternal {
		r.bad("spec.adopted.etcdUnit", "none", "this only applies to clusters adopted from kubeadm, or to the topology external")
	}
	if c.Spec.Adopted.OwnImages() {
		r.bad("spec.adopted", "no imageRepository, dnsImage or etcdImage", "image names apply only to clusters adopted from kubeadm")
	}
	validateEtcdListeners(r, "etcdWithoutTLS", c.Spec.Adopted.EtcdWithoutTLS)
	validateEtcdListeners(r, "etcdOnLoopback", c.Spec.Adopted.EtcdOnLoopback)
	validateJoining(r, c)
}

// The values of Adopted.EtcdWithoutTLS and EtcdOnLoopback.
const (
	EtcdClients = "clients"
	EtcdPeers   = "peers"
)

// EtcdListener returns how etcd serves EtcdClients or EtcdPeers.
func (s Spec) EtcdListener(whom string) layout.Listener {
	a := s.adopted()
	return layout.Listener{Plain: slices.Contains(a.EtcdWithoutTLS, whom), OnLoopback: slices.Contains(a.EtcdOnLoopback, whom)}
}

func validateEtcdListeners(r *report, key string, values []string) {
	known := []string{EtcdClients, EtcdPeers}
	for _, value := range lists.Without(values, known) {
		r.bad(child("spec.adopted", key), oneOf(known), "%s is not valid", shown(value))
	}
}

// validateJoining checks the hosts that join a cluster with hand-written units.
func validateJoining(r *report, c *Cluster) {
	for i, h := range c.Spec.Hosts {
		at := fmt.Sprintf("spec.hosts[%d]", i)
		if l, works := layout.Systemd().WithRuntime(h.CRISocket); works && l.CRIO {
			r.bad(at+".criSocket", "none", "in a cluster with hand-written units, a new host gets the same runtime as the others")
		}
		if h.CPUArch() != "" && len(c.Spec.CPUArchs()) > 1 && !slices.ContainsFunc(c.Templates(h.Name), func(name string) bool {
			like, there := c.Host(name)
			return !there || like.CPUArch() == h.CPUArch()
		}) {
			r.bad(at+".arch", "the architecture of an existing host with the same role",
				"a new host gets its binaries from an existing one, and none of those is %s", h.CPUArch())
		}
		switch {
		case c.IsFound(h.Name):
		case len(c.Templates(h.Name)) == 0:
			r.bad(at, "a role that a host in spec.adopted.hosts has", "%s would be the first host with its role, so there is no host to "+
				"clone; set up the first one manually, then run adopt again", shown(h.Name))
		case h.Name != h.InternalAddress && slices.ContainsFunc(c.Templates(h.Name), looksLikeIP):
			r.instead(at+".name", h.InternalAddress, "its address", "the host to clone is named after its address, so this one must be, too")
		case h.Has(RoleControlPlane) && c.Spec.LoadBalancer.Kind == NoBalancer:
			r.bad(at, "workers, or a load balancer first", "%s would join as a control plane node, but clients use the first node's address and "+
				"would never reach it; route them through a node-local load balancer (nginx with its own unit) or an external one, then run "+
				"adopt again", shown(h.Name))
		}
	}
}
