package spec

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// flavours has the origin of what quorate sets up, for each value of spec.kubernetes.flavour.
var flavours = map[string]model.Origin{FlavourSystemd: model.OwnUnits, FlavourKubeadm: model.OwnPods}

// Origins are the origins of the cluster's components.
func (s Spec) Origins() model.Origins {
	all, etcd := flavours[s.Kubernetes.Flavour], model.OwnUnits // the latter on dedicated hosts
	if s.Adopted != nil {
		all, etcd = model.FoundPods, model.Elsewhere
	}
	if s.adopted().From == FromUnits {
		all = model.FoundUnits
	}
	if s.adopted().EtcdUnit {
		etcd = model.FoundUnits
	} else if s.Etcd.Topology != TopologyExternal {
		etcd = all
	}
	of := model.AllOf(all)
	of[model.Etcd] = etcd
	return of
}

// OriginOf returns who set up a host. A blank machine counts as new, even if it has the name of an adopted host.
func (c *Cluster) OriginOf(name string, blank bool) model.Origin {
	onlyEtcd := func(h Host) bool { return h.Name == name && slices.Equal(h.Roles, []string{RoleEtcd}) }
	switch of := c.Spec.Origins(); {
	case of.EtcdUnmanaged() && slices.ContainsFunc(c.Spec.Hosts, onlyEtcd):
		return model.Elsewhere
	case c.IsFound(name) && !blank:
		return of[model.Kubelet]
	}
	return flavours[c.Spec.Kubernetes.Flavour]
}

// adopted is spec.adopted, with empty lists if the file has none.
func (s Spec) adopted() *Adopted { return cmp.Or(s.Adopted, &Adopted{}) }

// SSHHosts are the hosts that quorate logs in to: all except those that run only a member of an unmanaged etcd.
func (c *Cluster) SSHHosts() []Host {
	return lists.Where(c.Spec.Hosts, func(h Host) bool { return c.OriginOf(h.Name, false) != model.Elsewhere })
}

// IsFound reports whether the named host is adopted.
func (c *Cluster) IsFound(name string) bool {
	return slices.Contains(c.Spec.adopted().Hosts, name)
}

// FoundAndGone returns the adopted hosts that are no longer in spec.hosts. The values are their addresses, which the file records only
// for hosts that are not nodes.
func (c *Cluster) FoundAndGone() map[string]string {
	gone := map[string]string{}
	for _, name := range c.Spec.adopted().Hosts {
		gone[name] = c.Spec.Adopted.Addresses[name]
	}
	for _, h := range c.Spec.Hosts {
		delete(gone, h.Name)
	}
	return gone
}
