package doctor

import (
	_ "embed"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

//go:embed forcenew.sh
var forceNewText string

// forcesNewCluster reports one of several etcd members that still has --force-new-cluster from a manual recovery.
func (s *Seen) forcesNewCluster(id model.HostID) []fault {
	found := strings.Fields(s.hosts[id].Text("force-new-cluster"))
	runsWithIt := observe.ForceNewCluster.In(s.Facts[id].Services[model.Etcd].Argv)
	if len(found) == 0 && !runsWithIt {
		return nil
	}
	members := lists.Where(s.Have.IDs(), func(other model.HostID) bool {
		h := s.Have.Hosts[other]
		return h.Etcd.Member.Not(model.NoMember) || (!h.Etcd.Member.Known() && h.Roles.Has(model.EtcdHost))
	})
	if len(members) < 2 || !slices.Contains(members, id) {
		return nil
	}

	fix := "make sure that its manifest, unit or start script no longer sets the flag, and only then restart etcd"
	files := lists.Without(found, []string{"process", "environment"})
	if len(files) > 0 {
		fix = "remove the setting from " + strings.Join(files, ", ") + ", and only then restart etcd"
	}
	if !s.Have.Hosts[id].Components[model.Etcd].Pod {
		fix += ", after reloading systemd"
	}
	survivesRewrite := slices.ContainsFunc(found, func(in string) bool { return in == "environment" || strings.Contains(in, ".service.d/") })
	fails := func(p planned) bool {
		// While the kubelet or the runtime is down, the pod does not follow edits of its manifest.
		podIsCurrent := runsWithIt && p.observed.Runs(model.Kubelet) && p.observed.Runs(model.Containerd)
		syncsPods := p.starts(model.Kubelet) || p.starts(model.Containerd)
		loadsManifest := syncsPods && p.after.Components[model.Etcd].Pod && len(files) > 0 && !podIsCurrent
		starts := p.starts(model.Etcd) || loadsManifest
		return p.RunsScript || (starts && (survivesRewrite || !p.rewritesEtcd()))
	}
	return []fault{{problem: "etcd has --force-new-cluster; starting with it removes all other members, and can lose acknowledged writes",
		fix: fix, losesData: true, fails: fails}}
}

// rewritesEtcd reports whether this step or an earlier one writes etcd's manifest, or a unit of quorate's. Both drop the flag.
func (p planned) rewritesEtcd() bool {
	was, will := p.observed.Components[model.Etcd], p.after.Components[model.Etcd]
	adoptedUnit := p.observed.Origin.Found() && !will.Pod
	return !adoptedUnit && !model.Same(was.Disk, will.Disk)
}
