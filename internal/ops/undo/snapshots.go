package undo

import (
	"cmp"
	"context"
	"maps"
	"strings"
)

var (
	volumeSnapshots  = resource{Group: "snapshot.storage.k8s.io", Resource: "volumesnapshots"}
	snapshotContents = resource{Group: volumeSnapshots.Group, Resource: "volumesnapshotcontents"}
)

// takesSnapshot reports whether an object must never be created as it was, even if the user names it, because it would put today's data
// under the name of an old snapshot. That includes contents and group snapshots, unless they were pre-provisioned.
func takesSnapshot(i *Item) bool {
	source, _ := field(i.old.Object, "spec", "source").(map[string]any)
	return i.ref.resource == volumeSnapshots || strings.HasSuffix(i.Group, volumeSnapshots.Group) &&
		(source["volumeHandle"] != nil || source["volumeHandles"] != nil || source["selector"] != nil)
}

// planSnapshots brings back the VolumeSnapshots whose content was retained, and gives up on the others.
func (p *Plan) planSnapshots(ctx context.Context, _ state) error {
	for _, i := range append(p.with(Create), p.with(Relink)...) { // an interrupted run may have created one without its content
		switch {
		case i.ref.resource == volumeSnapshots:
			if err := p.planSnapshot(ctx, i); err != nil {
				return err
			}
		case i.Action == Create && takesSnapshot(i):
			i.Notes = nil
			i.decide(Lost, "creating it could take a new snapshot under the old name")
		}
	}
	return nil
}

// planSnapshot makes a VolumeSnapshot a pre-provisioned one. That needs a new content, because the source of the old one is immutable.
func (p *Plan) planSnapshot(ctx context.Context, i *Item) (err error) {
	name := cmp.Or(text(i.old.Object, "status", "boundVolumeSnapshotContentName"),
		text(i.old.Object, "spec", "source", "volumeSnapshotContentName"))
	var old *object
	if name != "" {
		if old, err = p.job.get(ctx, Ref{resource: snapshotContents, Name: name}); err != nil {
			return err
		}
	}
	i.Notes = nil
	if why := whyNotRetained(name, old); why != "" {
		if i.Action == Create {
			i.decide(Lost, "%s, and a new snapshot would not have the old data", why)
		}
		return nil
	}
	spec, _ := old.Object["spec"].(map[string]any)
	spec = maps.Clone(spec)
	spec["source"] = map[string]any{"snapshotHandle": handleOf(old)}
	spec["volumeSnapshotRef"] = map[string]any{"namespace": i.Namespace, "name": i.Name}
	r := Ref{resource: snapshotContents, Name: "undo-" + string(i.old.GetUID())}
	content := p.add(&stored{ref: r, object: &object{Object: map[string]any{"apiVersion": old.GetAPIVersion(), "kind": old.GetKind(),
		"metadata": map[string]any{"name": r.Name, "uid": string(old.GetUID())}, "spec": spec}}})
	content.custom = true
	content.decide(Create, "points to the same snapshot in the storage system as %s, which is left as it is", name)
	if content.live, err = p.job.get(ctx, r); isUnfinished(content.live) {
		content.Action = Relink
	} else if content.live != nil {
		content.Action = Keep
	}
	delete(i.body.Object, "status")
	set(i.body.Object, map[string]any{"volumeSnapshotContentName": r.Name}, "spec", "source")
	i.note("with its old data, from the retained VolumeSnapshotContent %s", name)
	return err
}

func handleOf(content *object) string {
	return cmp.Or(text(content.Object, "status", "snapshotHandle"), text(content.Object, "spec", "source", "snapshotHandle"))
}

// whyNotRetained returns why the data of a VolumeSnapshot cannot be used, or "". live is its content, if that exists.
func whyNotRetained(name string, live *object) string {
	content := "its VolumeSnapshotContent " + name
	switch {
	case name == "":
		return "it had no VolumeSnapshotContent"
	case live == nil:
		return content + " no longer exists"
	case text(live.Object, "spec", "deletionPolicy") != retain:
		return content + " has the deletion policy Delete"
	case handleOf(live) == "":
		return content + " has no snapshot handle"
	}
	return ""
}
