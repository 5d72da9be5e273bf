package spec

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// OwnOrigin returns the origin of the hosts that quorate sets up.
func (s Spec) OwnOrigin() model.Origin {
	if s.Kubernetes.Flavour == FlavourKubeadm {
		return model.OwnPods
	}
	return model.OwnUnits
}

// Origins are the origins of the cluster's components.
func (s Spec) Origins() model.Origins {
	all, etcd := s.OwnOrigin(), model.OwnUnits // the latter on dedicated hosts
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

// judgeOrigin applies the rules that only hold for clusters of one origin.
func judgeOrigin(r *report, c *Cluster) {
	[model.NumOrigins]func(*report, *Cluster){
		model.OwnUnits: judgeOwnUnits, model.OwnPods: judgeOwnPods, model.FoundPods: judgeFromKubeadm, model.FoundUnits: judgeHandmade,
	}[c.Spec.Origins()[model.Kubelet]](r, c)
}

// adopted is spec.adopted, with empty lists if the file has none.
func (s Spec) adopted() *Adopted { return cmp.Or(s.Adopted, &Adopted{}) }

// LogsInTo reports whether quorate connects to a host over SSH. It is false for a host that runs only an unmanaged etcd member.
func (s Spec) LogsInTo(host string) bool {
	return !s.Origins().EtcdUnmanaged() || !slices.ContainsFunc(s.Hosts, func(h Host) bool {
		return h.Name == host && slices.Equal(h.Roles, []string{RoleEtcd})
	})
}

// SSHHosts are the hosts that quorate logs in to.
func (s Spec) SSHHosts() []Host {
	return lists.Where(s.Hosts, func(h Host) bool { return s.LogsInTo(h.Name) })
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
