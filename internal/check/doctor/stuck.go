package doctor

import "quorate.dev/quorate/internal/model"

func (s *Seen) damagedData(found record) {
	fix := "run `quorate etcd recover`, which continues from the best data that is left"
	report := found.manual
	switch {
	case s.Have.OnlyDamagedData():
		fix = s.RestoreAdvice(func(name string) string { return "quorate " + name })
	case s.Have.Quorum(""):
		fix = "run `quorate apply`: it moves the data aside, and the member rejoins from the others"
		report = found.byApply
	case !s.Have.QuorumLost() || len(s.Have.UnresponsiveMembers()) > 0:
		fix = "bring the other members back, then run `quorate apply`"
	}
	for _, id := range s.LoggedIn() {
		if damage := s.Facts[id].EtcdDamage; damage != "" && s.Have.Hosts[id].Etcd.DataLost {
			report(id, fix, "etcd's data is damaged, and etcd cannot start from it: %s", damage)
		} else if s.Have.Hosts[id].Etcd.DataLost {
			report(id, fix, "etcd's log lacks entries that this member has acknowledged: its disk was rolled back to an older state, "+
				"as by restoring a VM snapshot, or has lost writes")
		}
	}
}

func (s *Seen) unregisteredNodes(found say) {
	for _, id := range s.LoggedIn() {
		if h := s.Have.Hosts[id]; h.Roles.Node() && h.Runs(model.Kubelet) && h.Node.Registered.Is(false) {
			found(id, "run `quorate apply`, which restarts the kubelet: it registers only when it starts",
				"the kubelet is running, but the cluster has no Node for it")
		}
	}
}
