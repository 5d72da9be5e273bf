package step

import (
	"cmp"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/lists"
)

// Rules returns the rules that propose steps, in order of preference. Any required order is enforced by the steps' own preconditions.
func Rules() []plan.Rule {
	return []plan.Rule{recoverEtcd, unlessRecovering(lostAddressesFirst(afterRestore(firstChange(leaderLast(moveHosts), followMoves,
		hosts(prepare), createCAs, hosts(keys), unfence, learn,
		hosts(member),
		hosts(keyring), hosts(stopLockedOut), hosts(reachEndpoint), hosts(wake),
		leaderLast(inBatches(runComponents)), makeRoom, hosts(pointAdmin), hosts(pointKubelet), addons, publishCAs,
		restartProxies, hosts(retire), hosts(retireShared),
		hosts(kubeVIP), hosts(configureNode), keeper, hosts(recorder), afterRecovery, leave, forget))))}
}

// hosts turns a function for one host into a rule for all hosts in the goal.
func hosts(one func(have *model.Host, at on, c model.Cluster) []plan.Step) plan.Rule {
	return func(have, want model.Cluster) []plan.Step {
		var out []plan.Step
		var h model.Host
		for _, id := range want.Order() {
			h = have.Hosts[id]
			if w := want.At(id); !precond.Demoted(&h, w) { // a demoted host is removed first
				out = append(out, one(&h, onHost(id, w), have)...)
			}
		}
		return out
	}
}

func prepare(have *model.Host, at on, _ model.Cluster) (out []plan.Step) {
	if !have.Packages.Is(model.Set[string]{}) {
		out = append(out, Packages{at, have.Packages.Or(model.Set[string]{})})
	}
	if !model.Same(have.System, at.Want.System) {
		out = append(out, System{at, have.Origin, have.System.Why()})
	}
	if at.Want.Spares != "" && have.Spares != at.Want.Spares {
		out = append(out, Spares{at})
	}
	if !model.Same(have.Binaries, at.Want.Binaries) {
		why := ""
		if have.Binaries.Known() {
			why = have.Binaries.Why()
		}
		out = append(out, Binaries{at, why})
	}
	return out
}

// createCAs proposes creating the keys on the first usable control plane node.
func createCAs(have, want model.Cluster) []plan.Step {
	if have.CAsCreated.Is(true) {
		return nil
	}
	planes := lists.Where(want.Critical(), func(id model.HostID) bool { return want.Hosts[id].Roles.Has(model.ControlPlane) })
	if len(planes) == 0 {
		return nil
	}
	usable, _ := lists.Find(planes, func(id model.HostID) bool { return CreateCAs{hostOf(want, id)}.Need(have) == nil })
	return []plan.Step{CreateCAs{hostOf(want, cmp.Or(usable, planes[0]))}}
}

func keys(have *model.Host, at on, c model.Cluster) (out []plan.Step) {
	if c.CAsCreated.Is(true) && !model.Same(have.Keys, at.Want.Keys) {
		out = append(out, CopyKeys{at})
	}
	if c.LacksCAs(have) {
		out = append(out, takeCAs(have, at, c))
	}
	exclusive := ""
	if c.Origins.Cloned(model.Kubelet) { // hand-written controllers and kubelets restart for new certificates
		exclusive = "restart of the control plane"
	}
	if !model.Same(have.Certs, at.Want.Certs) {
		out = append(out, Certs{at, have.Certs.Why(), exclusive})
	} else if precond.ShowsOther(have) {
		out = append(out, Certs{at, "its API server presents an older one", exclusive})
	}
	return out
}

func member(have *model.Host, at on, c model.Cluster) []plan.Step {
	if !at.Want.Roles.Has(model.EtcdHost) || c.Origins.EtcdUnmanaged() || !c.Bootstrapped() {
		return nil
	}
	m, known := have.Etcd.Member.Get()
	data, seen := have.Etcd.Data.Get()
	switch {
	case !known || !seen:
		return nil
	case m == model.Voter && !data, m == model.Unstarted && !data && have.Etcd.Bootstrapped.Is(true):
		return []plan.Step{RemoveMember{at, "its data is gone; an empty member must rejoin as a learner"}}
	case m != model.NoMember && have.Etcd.Damaged:
		return []plan.Step{RemoveMember{at, "its data is damaged; it rejoins as a learner"}}
	case m != model.NoMember && have.Etcd.DataLost:
		return []plan.Step{RemoveMember{at, "part of its write-ahead log is lost; it rejoins as a learner"}}
	case m == model.NoMember && data:
		return []plan.Step{SetAside{at}}
	case m == model.NoMember && !have.Etcd.Bootstrapped.Is(true):
		return []plan.Step{MarkJoining{at}}
	case m == model.NoMember:
		return []plan.Step{AddLearner{at}}
	case m == model.Learner:
		return []plan.Step{Promote{at}}
	}
	return nil
}

// runComponents proposes the steps for the components of all hosts. On those that are serving, kubeadm's configuration in the cluster is
// updated before the manifests, because manual joins and upgrades start from that.
func runComponents(have, want model.Cluster) []plan.Step {
	var awaiting []model.HostID
	config := have.Addons[addon.AddonKubeadm]
	desired, wanted := want.Addons[addon.AddonKubeadm]
	if wanted && config.Or(model.Installed{}).Digest != "" && !model.Same(config, desired) {
		awaiting = have.Serving()
	}
	return hosts(func(h *model.Host, at on, c model.Cluster) []plan.Step {
		return runOn(h, at, c, slices.Contains(awaiting, at.ID))
	})(have, want)
}

// runOn proposes steps for the images and services that are not as desired. The ready services of a group share one step. If none is ready,
// only the first is proposed, so that its precondition is reported.
func runOn(have *model.Host, at on, c model.Cluster, awaitsKubeadm bool) (out []plan.Step) {
	if !model.Same(have.Images, at.Want.Images) {
		step := Images{on: at, present: have.Images.Or(model.Set[string]{})}
		if !have.Images.Known() {
			step.unknown = have.Images.Why()
		}
		out = append(out, step)
	}
	later := withKubelet(have, at.Want)
	for g := range numGroups {
		var ready, not []model.Component
		for v := range model.NumComponents {
			if table[v].group != g || at.Want.Components[v].Disk.Or("") == "" || fits(have, at.Want, v) || slices.Contains(later, v) ||
				precond.Skips(have, at.Want, v) {
				continue
			}
			if (Run{on: at, Set: []model.Component{v}}).Need(c) == nil {
				ready = append(ready, v)
			} else {
				not = append(not, v)
			}
		}
		if len(ready) == 0 && len(not) > 0 {
			ready = not[:1]
		}
		if slices.Contains(ready, model.Kubelet) {
			ready = append(ready, later...)
		}
		if len(ready) > 0 {
			s := newRun(at, c, have, ready)
			s.awaitsKubeadm = awaitsKubeadm
			out = append(out, s)
		}
	}
	return out
}

func addons(have, want model.Cluster) (out []plan.Step) {
	through := have.Serving()
	if _, is := want.Addons[addon.AddonKubeadm]; is { // a removed host has no kubeadm configuration
		through = lists.Where(through, func(id model.HostID) bool { return want.Hosts[id].Roles != 0 })
	}
	if len(through) == 0 {
		through = want.Critical()
	}
	if len(through) == 0 {
		return nil
	}
	i := 0
	for _, name := range slices.Sorted(maps.Keys(want.Addons)) {
		id := through[i%len(through)]
		switch off := want.Addons[name].Is(model.Installed{}); {
		case off && have.Addons[name].Not(model.Installed{}): // only if it is known to be installed
			out = append(out, RemoveAddon{hostOf(want, id), name})
		case !off && (!model.Same(have.Addons[name], want.Addons[name]) || misleads(name, have.Published, want.Published)):
			out = append(out, addonStep(have, want, hostOf(want, id), name))
		default:
			continue
		}
		i++
	}
	return out
}

func configureNode(have *model.Host, at on, _ model.Cluster) []plan.Step {
	ready := !at.Want.Node.Ready.Known() || have.Node.Ready.Is(true)
	if !at.Want.Roles.Node() || have.Node.Configured.Is(true) && ready {
		return nil
	}
	return []plan.Step{ConfigureNode{at, have.Node.Drained.Is(true)}}
}

// leave proposes the steps that remove a host which is no longer in the file, or has lost a role.
func leave(have, want model.Cluster) (out []plan.Step) {
	for _, id := range have.IDs() {
		h := have.Hosts[id]
		w, wanted := want.Hosts[id]
		if wanted && !precond.Demoted(&h, &w) || h.Unlisted {
			continue
		}
		if wanted && feature.ChangeRole.HostRefusal(h.Origin) != "" { // the step reports that
			out = append(out, Clean{hostOf(want, id), want.KeepKeys, h.Origin})
			continue
		}
		at := onHost(id, &model.Host{})
		if h.Etcd.Member.Is(model.NoMember) && h.Etcd.Data.Is(true) && len(stale(h)) > 0 {
			out = append(out, SetAside{at}) // its API server serves stale data, so stop that first
		}
		if at.Undrained(h) {
			out = append(out, Drain{on: at})
		}
		if h.Up() && serves(&h) {
			out = append(out, Stop{at})
		}
		// Propose these even if the facts are unknown, since etcd and the API may come back.
		if !h.Etcd.Member.Is(model.NoMember) {
			out = append(out, RemoveMember{at, whyLeaving})
		}
		if !h.Node.Registered.Is(false) {
			out = append(out, DeleteNode{at, h.Node.Drained.Is(true) || !h.Node.Registered.Known()})
		}
		if !h.Clean.Is(true) {
			out = append(out, Clean{at, want.KeepKeys, h.Origin})
		}
	}
	return out
}

// serves reports whether a host runs any component that the step Stop would stop.
func serves(h *model.Host) bool {
	for v := range model.NumComponents {
		if !table[v].stays && h.Runs(v) {
			return true
		}
	}
	return false
}
