package undo

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/util/lists"
)

// A recreated object has a new UID and no status, so its operator takes it for a new request. Neither the name of a kind nor the words in
// a status tell whether that is harmless. So the user decides about every custom resource that shows any trace of an operator.

// again returns the command that repeats this undo with more flags. It names the moment, which a later deletion would
// otherwise move.
func (p *Plan) again(flags string) string {
	return fmt.Sprintf("%s --at %d %s", p.job.Command, p.Revision, flags)
}

// isNamed reports whether the user has asked for an object, as the target or with --include.
func (j *Job) isNamed(r Ref) bool {
	return r == j.Target || slices.ContainsFunc(j.Include, func(in Ref) bool {
		return in.resource == r.resource && (in.Name == "" || in.Name == r.Name)
	})
}

// isUntouched reports whether a custom resource shows no trace of an operator, like a route or an alerting rule. An operator that acts
// once has to record that it did, or it would act again whenever it restarts.
func (p *Plan) isUntouched(i *Item, s *stored) bool {
	status, _ := i.old.Object["status"].(map[string]any)
	managers := lists.Set(lists.Map(i.old.GetManagedFields(), func(m metav1.ManagedFieldsEntry) string { return m.Manager }))
	isLast := s.deleted != 0 && p.job.At == history.Point{} // otherwise it may have got a status since
	return len(status) == 0 && (isLast || !p.hasStatusSubresource(i)) && len(managers) <= 1 &&
		len(i.old.GetFinalizers())+len(i.old.GetOwnerReferences()) == 0
}

// owners returns the UIDs of the objects that have a dependent.
func (all state) owners() map[types.UID]bool {
	uids := map[types.UID]bool{}
	for _, s := range all {
		if s.meta != nil {
			for _, o := range s.meta.GetOwnerReferences() {
				uids[o.UID] = true
			}
		}
	}
	return uids
}

// mayRepeat returns how creating an object could repeat an action, or "".
func (p *Plan) mayRepeat(i *Item, s *stored, owners map[types.UID]bool) string {
	switch {
	case i.custom && !takesSnapshot(i) && (owners[i.old.GetUID()] || !p.isUntouched(i, s)):
		return "its operator would treat it as new, and could repeat an action"
	case i.ref.resource == pods && text(i.old.Object, "spec", "restartPolicy") != "Always":
		return "it runs to completion, and would start from the beginning"
	}
	return ""
}

// holdBack leaves out what could repeat an action, unless the user has named it. The workloads of a custom resource wait for it, and so
// do the webhooks that they serve. Its other dependents do not: if it is applied again by other means, its operator must find the old
// passwords and volumes.
func (p *Plan) holdBack(_ context.Context, all state) error {
	owners := all.owners()
	for _, i := range p.with(Create) {
		switch why := p.mayRepeat(i, all[i.ref], owners); {
		case why == "" && i.custom && !takesSnapshot(i):
			i.note("no operator has left a trace on it, so it is treated as configuration")
		case why == "":
		case p.job.isNamed(i.ref):
			i.note("as you asked, although %s", why)
		default:
			i.Notes, i.held = nil, true
			i.decide(Skip, "%s", why)
			i.note("to create it anyway: %s", p.again("--include "+i.ref.resource.String()))
		}
	}
	for _, i := range p.with(Create) {
		if !slices.Contains([]int{tierRevision, tierWorkload, tierStateful, tierAdmission}, i.tier()) || p.job.isNamed(i.ref) {
			continue
		}
		for _, owner := range p.operatorsOf(i) {
			if owner.Action == Skip || owner.Action == Lost {
				i.Notes, i.held = nil, true
				i.decide(Skip, "it comes back with %s %s", owner.Kind, owner.Name)
			}
		}
	}
	if slices.ContainsFunc(p.Objects, func(i *Item) bool { return i.held && i.custom }) {
		p.Notes = append(p.Notes, "if a network or authorization policy is held back, the workloads start without it; name it with "+
			"--include now. The commands above also bring back what you delete after this undo, so read their plans")
	}
	return nil
}

// operatorsOf returns the custom resources in the plan that own an object, directly or through others, nearest first.
func (p *Plan) operatorsOf(i *Item) (custom []*Item) {
	line := []*Item{i}
	for n := 0; n < len(line); n++ {
		for _, o := range line[n].old.GetOwnerReferences() {
			if owner := p.byUID[o.UID]; owner != nil && !slices.Contains(line, owner) {
				if line = append(line, owner); owner.custom {
					custom = append(custom, owner)
				}
			}
		}
	}
	return custom
}
