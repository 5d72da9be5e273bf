package undo

import (
	"context"
	"errors"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/util/lists"
)

// relinkAll finishes the objects that were created. The target comes last, and stays unfinished if anything failed, so that the
// next run returns to the same deletion. So does an object whose owner failed.
func (r *run) relinkAll(ctx context.Context, todo []*Item) error {
	target := r.byRef[r.job.Target]
	ready := lists.Where(todo, func(i *Item) bool {
		return i != target && i.err == nil && !slices.ContainsFunc(i.old.GetOwnerReferences(), func(o metav1.OwnerReference) bool {
			return r.byUID[o.UID] != nil && r.byUID[o.UID].err != nil
		})
	})
	if err := r.failures(ctx, r.retry(ctx, ready, nil, r.relink)); err != nil || len(ready) != len(todo)-1 || !target.changes() ||
		target.err != nil {
		return err
	}
	return r.failures(ctx, r.retry(ctx, []*Item{target}, nil, r.relink))
}

// relink gives an object its owners, with the UIDs that they have now, and its original field managers, so that server-side apply
// finds no conflicts. It leaves alone an object that someone else has created.
func (r *run) relink(ctx context.Context, i *Item) error {
	live, err := r.job.getPath(ctx, i.path())
	switch {
	case err != nil:
		return err
	case live == nil && i.tier() == tierRevision && len(i.old.GetOwnerReferences()) > 0:
		return nil // its controller has already pruned it
	case live == nil:
		return finalError{errors.New("it was deleted again")}
	case !isUnfinished(live) && !isSame(live, i.old):
		return nil
	}
	owners := live.GetOwnerReferences()
	for _, o := range i.old.GetOwnerReferences() {
		uid, err := r.ownerUID(ctx, i, o)
		if err != nil {
			return err
		}
		if uid == "" {
			continue
		}
		owners = slices.DeleteFunc(owners, func(has metav1.OwnerReference) bool { return has.UID == o.UID || has.UID == uid })
		if o.UID = uid; !isController(o) || !slices.ContainsFunc(owners, isController) {
			owners = append(owners, o)
		}
	}
	patch := map[string]any{"resourceVersion": live.GetResourceVersion(), "ownerReferences": owners}
	if isUnfinished(live) {
		patch["managedFields"] = managers(i.old, live)
	}
	return r.job.Live.MergePatch(ctx, i.path(), map[string]any{"metadata": patch})
}

func isController(o metav1.OwnerReference) bool { return o.Controller != nil && *o.Controller }

// managers returns an object's original field managers, and those that have written to it since it was created again.
func managers(old, live *object) (all []metav1.ManagedFieldsEntry) {
	for _, m := range append(lists.Where(old.GetManagedFields(), func(m metav1.ManagedFieldsEntry) bool { return m.Subresource != "status" }),
		live.GetManagedFields()...) {
		if m.Manager != unfinished && !slices.ContainsFunc(all, func(has metav1.ManagedFieldsEntry) bool { return sameManager(has, m) }) {
			all = append(all, m)
		}
	}
	if len(all) == 0 {
		return []metav1.ManagedFieldsEntry{{}} // clears them; an empty list would be ignored
	}
	return all
}

func sameManager(a, b metav1.ManagedFieldsEntry) bool {
	return a.Manager == b.Manager && a.Operation == b.Operation && a.Subresource == b.Subresource && a.APIVersion == b.APIVersion
}
