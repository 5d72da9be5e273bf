package engine

import (
	"cmp"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// unsupportedJoins refuses the nodes and etcd members that a plan would add to a cluster whose version does not allow it. Hosts that
// already belong to the cluster, and those that a restore sets up, are not refused.
func unsupportedJoins(ob *observe.Observation, p plan.Plan) (out []plan.Refused) {
	noNode := feature.AddNode.VersionProblem(ob.Goal.Artifacts.Versions.Kubernetes)
	var noMember model.Problem
	for _, id := range p.Have.Critical() {
		noMember = cmp.Or(noMember, feature.AddMember.VersionProblem(ob.Etcd.Status[id].Version))
	}
	survivor, _ := p.Have.Restoring()
	restored := cmp.Or(p.Want.Recovery.NewHosts, p.Have.Hosts[survivor].Etcd.Recovery.Chosen.NewHosts)
	for _, id := range p.Want.IDs() {
		have, roles := p.Have.Hosts[id], p.Want.Hosts[id].Roles
		blank := !have.Origin.Found() && have.Marked.Is(false) && !have.Runs(model.APIServer)
		promoted := roles.Has(model.ControlPlane) && have.Keys.Is(model.PublicKeys) && have.Components[model.APIServer].Disk.Is("")
		facts, probed := ob.Facts[id]
		var why model.Problem
		switch {
		case !blank && !promoted, restored.Has(id):
		case noNode.Exists() && (roles.Node() || roles.Has(model.ControlPlane)):
			why = noNode
		case roles.Node() && probed && !facts.CgroupV1 && !release.CgroupV2.In(ob.Goal.Artifacts.Versions.Kubernetes):
			why = model.Problemf("it uses cgroup v2, which kubelets before %s do not support", release.CgroupV2.String()).
				WithFix("boot it with the kernel parameter systemd.unified_cgroup_hierarchy=0")
		case roles.Has(model.EtcdHost):
			why = noMember
		}
		if why.Exists() {
			about := plan.About{Kind: "unsupported", Host: id, Title: "add it to the cluster"}
			out = append(out, plan.Refused{Step: about, Err: plan.OperatorError{Err: why}})
		}
	}
	return out
}
