package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"quorate.dev/quorate/internal/util/lists"
)

// Kubernetes deletes a volume with the reclaim policy Delete as soon as its claimRef has the UID of a claim that does not exist.
// So every volume that undo touches gets the policy Retain, and keeps it.

const retain = "Retain"

func volumeOf(claim *object) Ref {
	return Ref{resource: volumes, Name: text(claim.Object, "spec", "volumeName")}
}

func claimOf(volume map[string]any) Ref {
	return Ref{claims, text(volume, "spec", "claimRef", "namespace"), text(volume, "spec", "claimRef", "name")}
}

func policyOf(volume *object) string {
	return text(volume.Object, "spec", "persistentVolumeReclaimPolicy")
}

// storageOf identifies the storage behind a volume.
func storageOf(volume map[string]any) any {
	if handle := text(volume, "spec", "csi", "volumeHandle"); handle != "" {
		return text(volume, "spec", "csi", "driver") + " " + handle
	}
	spec, _ := volume["spec"].(map[string]any)
	spec = maps.Clone(spec)
	drop(spec, nil, "accessModes", "capacity", "claimRef", "mountOptions", "persistentVolumeReclaimPolicy", "storageClassName",
		"volumeAttributesClassName", "volumeMode")
	return spec
}

// whyUnavailable returns why a live volume cannot be given to a claim, or "". old is the volume as it was, if that is known.
func whyUnavailable(live, old *object, claim Ref) string {
	switch holder := claimOf(live.Object); {
	case isTerminating(live):
		return "is being deleted"
	case holder.Name != "" && holder != claim:
		return fmt.Sprintf("now belongs to the claim %s/%s", holder.Namespace, holder.Name)
	case old != nil && old.GetUID() != live.GetUID() && !reflect.DeepEqual(storageOf(old.Object), storageOf(live.Object)):
		return "was replaced with one that has other storage"
	}
	return ""
}

// whyNotRecreated returns why a deleted volume cannot be created again, or "".
func whyNotRecreated(old *object, live []map[string]any) string {
	if old == nil {
		return "no longer exists"
	}
	if policyOf(old) != retain {
		return fmt.Sprintf("no longer exists, and had the reclaim policy %s", policyOf(old))
	}
	for _, other := range live {
		if name := text(other, "metadata", "name"); name != old.GetName() && reflect.DeepEqual(storageOf(other), storageOf(old.Object)) {
			return "no longer exists, and its storage now belongs to the volume " + name
		}
	}
	return ""
}

// planVolumes decides for each missing claim whether it gets its volume back.
func (p *Plan) planVolumes(ctx context.Context, all state) error {
	if !slices.ContainsFunc(p.Objects, func(i *Item) bool { return i.ref.resource == claims || i.ref.resource == volumes }) {
		return nil
	}
	list, err := p.job.Live.Object(ctx, "/api/v1/persistentvolumes")
	if err != nil {
		return err
	}
	live := items(list.Object, "items")
	for _, i := range p.with(Create) {
		if i.ref.resource == volumes {
			p.recreateVolume(i, live)
		}
	}
	for _, i := range slices.Clone(p.Objects) {
		switch {
		case i.ref.resource != claims || i.old == nil:
		case i.Action == Create:
			drop(i.body.Object, inAnnotations, "pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller",
				"volume.kubernetes.io/selected-node", "volume.kubernetes.io/storage-provisioner", "volume.beta.kubernetes.io/storage-provisioner")
			if volumeOf(i.old).Name != "" {
				p.planClaim(i, all[volumeOf(i.old)], live)
			}
		case i.Action == Keep && volumeOf(i.old).Name != "" && volumeOf(i.live) != volumeOf(i.old):
			p.Notes = append(p.Notes, fmt.Sprintf("%s was created again by someone else, and does not use its old volume %s; both are left as "+
				"they are", i, volumeOf(i.old).Name))
		}
	}
	return nil
}

func (p *Plan) recreateVolume(i *Item, live []map[string]any) {
	if i.going { // its finalizer may still delete the storage
		i.old = i.old.DeepCopy()
		set(i.old.Object, policyOf(i.live), "spec", "persistentVolumeReclaimPolicy")
	}
	if why := whyNotRecreated(i.old, live); why != "" {
		i.Notes = nil
		i.decide(Lost, "it %s", why)
		return
	}
	i.Action = Create
	drop(i.body.Object, []string{"spec", "claimRef"}, "uid", "resourceVersion")
	drop(i.body.Object, inAnnotations, "pv.kubernetes.io/bound-by-controller")
	i.note("points to the same storage as before")
}

func (p *Plan) planClaim(claim *Item, was *stored, all []map[string]any) {
	r, why := volumeOf(claim.old), ""
	if was == nil || was.object == nil {
		was = &stored{ref: r}
	}
	found, exists := lists.Find(all, func(v map[string]any) bool { return text(v, "metadata", "name") == r.Name })
	live := &object{Object: found}
	if exists = exists && !(isTerminating(live) && policyOf(live) == retain && claimOf(found) == claim.ref); exists {
		why = whyUnavailable(live, was.object, claim.ref)
	} else if why = whyNotRecreated(was.object, all); why == "" {
		if last := claimOf(was.object.Object); last.Name != "" && last != claim.ref {
			why = fmt.Sprintf("no longer exists, and last belonged to the claim %s/%s", last.Namespace, last.Name)
		}
	}
	switch {
	case why != "" && p.job.EmptyVolumes:
		drop(claim.body.Object, inSpec, "volumeName")
		claim.note("WITHOUT ITS DATA: its volume %s %s", r.Name, why)
		return
	case why != "":
		claim.decide(Lost, "its volume %s %s", r.Name, why)
		claim.note("to create it without its data: %s", p.again("--empty-volumes"))
		return
	}
	v := p.byRef[r]
	if v == nil {
		v = p.add(was)
	}
	claim.volume, v.claim, v.Notes = v, claim, nil
	claim.note("bound to its old volume %s", r.Name)
	if !exists {
		p.recreateVolume(v, all)
		set(v.body.Object, map[string]any{"namespace": claim.Namespace, "name": claim.Name}, "spec", "claimRef")
		return
	}
	v.decide(Rebind, "reserved for its claim")
	if policyOf(live) != retain {
		v.note("its reclaim policy changes from %s to Retain; if its provisioner has begun to delete it, the data may be gone", policyOf(live))
	}
}

// reserve sets a volume's reclaim policy to Retain. Once its claim is gone, it also reserves the volume for the next claim of that
// name. The patch fails if the volume has changed since it was checked.
func (r *run) reserve(ctx context.Context, v *Item, claimIsGone bool) error {
	live, err := r.job.get(ctx, v.ref)
	if err != nil || live == nil {
		return cmp.Or(err, error(finalError{fmt.Errorf("its volume %s no longer exists", v.Name)}))
	}
	if why := whyUnavailable(live, v.old, v.claim.ref); why != "" {
		return finalError{fmt.Errorf("its volume %s %s", v.Name, why)}
	}
	spec := map[string]any{"persistentVolumeReclaimPolicy": retain}
	if claimIsGone {
		if claim, err := r.job.get(ctx, v.claim.ref); err != nil || claim != nil { // after reading the volume, so that it cannot be bound
			return cmp.Or(err, errors.New("it was created by someone else in the meantime"))
		}
		spec["claimRef"] = map[string]any{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "namespace": v.claim.Namespace,
			"name": v.claim.Name, "uid": nil, "resourceVersion": nil}
	}
	return r.job.Live.MergePatch(ctx, v.ref.path("v1"),
		map[string]any{"metadata": map[string]any{"resourceVersion": live.GetResourceVersion()}, "spec": spec})
}

// adoptClaim points a volume that is about to be created to its claim, if that outlived it.
func (r *run) adoptClaim(ctx context.Context, v *Item) error {
	if claimOf(v.body.Object).Name == "" {
		return nil
	}
	claim, err := r.job.get(ctx, claimOf(v.body.Object))
	if claim != nil && volumeOf(claim) == v.ref {
		set(v.body.Object, string(claim.GetUID()), "spec", "claimRef", "uid")
	}
	return err
}
