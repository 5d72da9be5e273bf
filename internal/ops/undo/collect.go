package undo

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/util/lists"
)

// stored is an object as it was at the moment.
type stored struct {
	ref        Ref
	version    Change
	meta       metav1.Object // nil while it is encrypted
	deleted    int64         // the revision at which its deletion began; 0 if the source does not have that
	removed    bool          // and it has finished
	overdue    bool          // a claim whose deletion began before the moment, but had not finished
	object     *object       // once it is decoded
	unreadable error
}

// state is the result of the second pass.
type state map[Ref]*stored

// collect is the second pass. It keeps each object's last version before the moment, or before its own deletion if that came first.
// Dependents are taken from before the first deletion, because their owner's finalizer may have changed them since.
//
// A claim holds its data until it is removed, so one that was only terminating is kept. The empty claim with which a controller replaces
// a deleted one is ignored.
func (j *Job) collect(ctx context.Context, s *Source, at moment) (state, error) {
	all := state{}
	err := s.each(j.Kinds, func(c Change) error {
		r, ok := j.Kinds.parse(c.Key)
		if !ok || !j.inScope(r) {
			return ctx.Err()
		}
		m, err := j.metadataOf(ctx, r, c)
		was, ends := all[r], c.Deleted || m != nil && m.DeletionTimestamp != nil || c.Revision >= at.from && j.markOf(r, m) != ""
		switch {
		case r.resource == volumes && r != j.Target && !c.Deleted && (c.Revision < at.until || was != nil && !was.removed):
			all[r] = &stored{ref: r, version: c} // its last reclaim policy and claim say whether the data still exists
			if m != nil {
				all[r].meta = m
			}
		case ends && c.Revision < at.from && r.resource == claims && !c.Deleted:
			all[r] = &stored{ref: r, version: c, meta: m, deleted: c.Revision, overdue: true}
		case ends && c.Revision < at.from:
			delete(all, r)
		case ends && was != nil:
			was.deleted, was.removed = cmp.Or(was.deleted, c.Revision), was.removed || c.Deleted
		case ends, c.Revision >= at.until, r.resource == claims && was != nil && was.deleted != 0:
		case c.Revision >= at.from && was != nil && was.deleted == 0 && was.meta != nil && len(was.meta.GetOwnerReferences()) > 0:
		case m == nil:
			all[r] = &stored{ref: r, version: c}
		case j.mayNeed(r, m):
			m.ManagedFields = nil
			all[r] = &stored{ref: r, version: c, meta: m}
		default:
			delete(all, r)
		}
		return err
	})
	return all, err
}

// mayNeed keeps the values of most unrelated objects out of memory.
func (j *Job) mayNeed(r Ref, m metav1.Object) bool {
	if r.resource == pods && metav1.GetControllerOfNoCopy(m) != nil && r != j.Target && !j.Target.contains(r) {
		return false
	}
	return r == j.Target || j.Target.contains(r) || len(m.GetOwnerReferences()) > 0 || r.resource == claims || r.resource == volumes ||
		r.resource == crds
}

// parallel is the number of concurrent requests to an API server.
const parallel = 16

// decodeAll decodes objects, after the definitions that encrypted custom resources need.
func (j *Job) decodeAll(ctx context.Context, all state, wanted []*stored) error {
	definitions := state{}
	for _, s := range wanted {
		if crd := all[Ref{resource: crds, Name: s.ref.resource.String()}]; crd != nil && s.meta == nil {
			definitions[crd.ref] = crd
		}
	}
	d := j.decoder()
	decode := func(ctx context.Context, s *stored) (err error) {
		if s.object != nil || s.unreadable != nil {
			return nil
		}
		if s.object, err = d.decode(ctx, s.ref, s.version); err == nil {
			s.meta = s.object
		} else if errors.As(err, new(unreadableError)) {
			s.unreadable, err = err, nil
		}
		return err
	}
	if err := lists.InParallel(ctx, slices.Collect(maps.Values(definitions)), parallel, decode); err != nil {
		return err
	}
	return lists.InParallel(ctx, wanted, parallel, decode)
}

// choose returns the target, its contents and their dependents, decoded.
func (j *Job) choose(ctx context.Context, all state, at moment) (state, error) {
	var encrypted []*stored
	for _, s := range all {
		if s.meta == nil {
			encrypted = append(encrypted, s)
		}
	}
	if err := j.decodeAll(ctx, all, encrypted); err != nil { // to learn their owners
		return nil, err
	}
	dependents := map[types.UID][]*stored{}
	for _, s := range all {
		if s.meta != nil {
			for _, owner := range s.meta.GetOwnerReferences() {
				dependents[owner.UID] = append(dependents[owner.UID], s)
			}
		}
	}
	chosen := state{}
	var add func(*stored)
	add = func(s *stored) {
		if chosen[s.ref] != nil {
			return
		}
		if chosen[s.ref] = s; s.meta != nil {
			for _, d := range dependents[s.meta.GetUID()] {
				add(d)
			}
		}
	}
	onlyContents := at.deletion != nil && at.deletion.ref != j.Target
	for r, s := range all {
		switch {
		case r != j.Target && !j.Target.contains(r):
		case !onlyContents, s.deleted != 0 && s.deleted <= at.until:
			add(s)
		}
	}
	if onlyContents { // the source may end in the middle of the command
		for r, s := range all {
			if s.deleted == 0 && (r == j.Target || j.Target.contains(r)) {
				chosen[r] = s
			}
		}
	}
	return chosen, j.addStorage(ctx, all, chosen)
}

// addStorage decodes the chosen objects. It adds the claims of StatefulSets, which would otherwise be replaced with empty ones, and
// decodes the volumes of all claims.
func (j *Job) addStorage(ctx context.Context, all, chosen state) error {
	if err := j.decodeAll(ctx, all, slices.Collect(maps.Values(chosen))); err != nil {
		return err
	}
	var sets, more []*stored
	for _, s := range chosen {
		if s.ref.resource == statefulSets && s.object != nil {
			sets = append(sets, s)
		}
	}
	for r, s := range all {
		if r.resource == claims && slices.ContainsFunc(sets, func(set *stored) bool { _, is := ordinalOf(r, set.object); return is }) {
			chosen[r], more = s, append(more, s)
		}
	}
	if err := j.decodeAll(ctx, all, more); err != nil {
		return err
	}
	bound := state{}
	for r, s := range chosen {
		if r.resource == claims && s.object != nil {
			if v := all[volumeOf(s.object)]; v != nil {
				bound[v.ref] = v
			}
		}
	}
	return j.decodeAll(ctx, all, slices.Collect(maps.Values(bound)))
}

// ordinalOf returns the replica of a StatefulSet that a claim is for.
func ordinalOf(claim Ref, set *object) (ordinal int64, is bool) {
	for _, template := range items(set.Object, "spec", "volumeClaimTemplates") {
		suffix, is := strings.CutPrefix(claim.Name, text(template, "metadata", "name")+"-"+set.GetName()+"-")
		if n, err := strconv.ParseUint(suffix, 10, 31); is && err == nil && claim.Namespace == set.GetNamespace() {
			return int64(n), true
		}
	}
	return 0, false
}
