package undo

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/util/lists"
)

// StatefulSets and operators replace a missing claim with an empty one. So they start only if each of their claims is known to have its
// old volume. It is not enough that none is known to be lost.

// claimsOf returns the claims whose data an object stands for or uses.
func (p *Plan) claimsOf(i *Item) (all []Ref) {
	o := i.old.Object
	switch i.ref.resource {
	case statefulSets:
		replicas, _ := field(o, "spec", "replicas").(int64)
		first, _ := field(o, "spec", "ordinals", "start").(int64)
		for _, template := range items(o, "spec", "volumeClaimTemplates") {
			for n := range replicas {
				all = append(all, Ref{claims, i.Namespace, fmt.Sprintf("%s-%s-%d", text(template, "metadata", "name"), i.Name, first+n)})
			}
		}
		return all
	case claims:
		all = []Ref{i.ref}
	case pods:
		for _, v := range items(o, "spec", "volumes") {
			all = append(all, Ref{claims, i.Namespace, text(v, "persistentVolumeClaim", "claimName")})
		}
	}
	return lists.Where(all, func(r Ref) bool {
		claim := p.byRef[r]
		return claim != nil && (claim.old == nil || volumeOf(claim.old).Name != "" && !ownedByPod(claim.old))
	})
}

// hasData reports whether a live claim is the old one, or has its volume.
func hasData(live, old *object) bool {
	return live != nil && old != nil && !isTerminating(live) &&
		(live.GetUID() == old.GetUID() || volumeOf(old).Name != "" && volumeOf(live) == volumeOf(old))
}

// guardData keeps StatefulSets and operators from starting without their data.
func (p *Plan) guardData(context.Context, state) error {
	if p.job.EmptyVolumes {
		return nil
	}
	for _, i := range p.Objects {
		if i.old == nil {
			continue
		}
		needs := p.claimsOf(i)
		missing, lacks := lists.Find(needs, func(r Ref) bool {
			claim := p.byRef[r]
			return claim == nil || claim.volume == nil && (claim.going || !hasData(claim.live, claim.old))
		})
		for _, user := range append(p.operatorsOf(i), i) {
			switch {
			case user.Action != Create || !user.custom && user.ref.resource != statefulSets:
			case !lacks:
				user.needs = append(user.needs, needs...)
			case user.custom:
				user.Notes = nil
				user.decide(Lost, "its operator could start it without the data of the claim %s", missing.Name)
				user.note("to create it anyway: %s", p.again("--empty-volumes --include "+user.ref.resource.String()+"/"+user.Name))
			default:
				scaleDown(user, missing)
			}
		}
	}
	return nil
}

func scaleDown(i *Item, missing Ref) {
	replicas := field(i.old.Object, "spec", "replicas")
	set(i.body.Object, int64(0), "spec", "replicas")
	i.note("with 0 replicas instead of %d, because it could start without the data of the claim %s", replicas, missing.Name)
	if path := []string{"spec", "persistentVolumeClaimRetentionPolicy", "whenScaled"}; text(i.body.Object, path...) == "Delete" {
		set(i.body.Object, retain, path...)
		i.note("its whenScaled policy changes to Retain, to protect the claims that are left")
	}
	i.note("to start it anyway: kubectl scale statefulset/%s -n %s --replicas %d", i.Name, i.Namespace, replicas)
}

// checkClaims fails if a claim that an object needs was deleted or replaced after the plan was made.
func (r *run) checkClaims(ctx context.Context, i *Item) error {
	for _, claim := range i.needs {
		if live, err := r.job.get(ctx, claim); err != nil || !hasData(live, r.byRef[claim].old) {
			return cmp.Or(err, error(finalError{fmt.Errorf("not created, because the claim %s was deleted or replaced after the plan was made",
				claim.Name)}))
		}
	}
	return nil
}

// isUnrelated reports whether a claim is still stuck in an earlier deletion, and nothing in this undo waits for it.
func (p *Plan) isUnrelated(claim *Item) bool {
	return claim.overdue && isTerminating(claim.live) && !p.byRef[p.job.Target].going &&
		!slices.ContainsFunc(p.with(Create), func(i *Item) bool {
			return i.ref.resource == statefulSets && slices.Contains(p.claimsOf(i), claim.ref)
		})
}
