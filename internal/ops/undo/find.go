package undo

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/util/lists"
)

// sameCommand is the longest pause between deletions that are taken for one command, such as kubectl delete -f.
const sameCommand = 15 * time.Second

// deletion is the end of one object.
type deletion struct {
	ref         Ref
	uid         types.UID // "" if the object is encrypted
	began, gone int64     // the revisions of its deletionTimestamp and of its removal; gone is 0 while it is terminating
	time        time.Time
	intact      bool // the source has a version from before it began
	replaced    bool // an object of this name exists at the end of the source
	uninstall   bool // it began with the mark of helm uninstall
}

// past is what the first pass learns about a target.
type past struct {
	source    *Source
	cluster   types.UID   // of the namespace kube-system
	deletions []*deletion // of the target and of objects that no controller manages, in the order in which they began
	exists    bool        // the target exists at the end, and is not terminating
	uid       types.UID   // its UID then
	end       int64       // the last revision that was read
	endTime   time.Time
	covered   bool // the source reaches back to the moment that the user asked for
	beyond    bool // and goes on after it
}

// moment is what to bring back: the objects that existed just before revision until, and those deleted from revision from on.
type moment struct {
	from, until int64
	time        time.Time
	deletion    *deletion // the one at until; nil if the source ends before the deletion, or the user chose the moment
}

// inScope reports whether an object can have been deleted with the target, or be needed to bring it back.
func (j *Job) inScope(r Ref) bool {
	namespace := j.Target.Namespace
	if j.Target.resource == namespaces {
		namespace = j.Target.Name
	}
	return r == j.Target || r.resource != events && r.resource != leases && (namespace == "" || r.Namespace == "" || r.Namespace == namespace)
}

// isRoutine reports whether controllers delete such an object in their normal work, so that its deletion says nothing about a command.
func isRoutine(r Ref, m *metav1.PartialObjectMetadata) bool {
	switch {
	case r.resource == endpoints, r.Resource == "ipaddresses", r.Resource == "volumeattachments", r.resource == volumes:
		return true
	case m == nil:
		return false
	case r.resource == claims:
		return ownedByPod(m)
	}
	return metav1.GetControllerOfNoCopy(m) != nil || ownedByPod(m)
}

func ownedByPod(o metav1.Object) bool {
	return slices.ContainsFunc(o.GetOwnerReferences(), func(r metav1.OwnerReference) bool { return r.APIVersion == "v1" && r.Kind == "Pod" })
}

// metadataOf returns the metadata of a stored object. Of encrypted objects, it decodes only Helm releases, and a namespace or
// definition that is the target.
func (j *Job) metadataOf(ctx context.Context, r Ref, c Change) (*metav1.PartialObjectMetadata, error) {
	m := metadata(c.Value)
	if m != nil || c.Deleted || !j.isRelease(r) && (r != j.Target || !r.isContainer()) {
		return m, nil
	}
	o, err := j.decoder().decode(ctx, r, c)
	if j.isRelease(r) && errors.As(err, new(unreadableError)) {
		return nil, nil // the plan reports it, if it is needed
	} else if err != nil {
		return nil, err
	}
	return &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{UID: o.GetUID(), Labels: o.GetLabels(),
		DeletionTimestamp: o.GetDeletionTimestamp()}}, nil
}

// life is the state of one key during the first pass.
type life struct {
	deletion
	routine bool
}

// scan is the first pass. It keeps no values.
func (j *Job) scan(ctx context.Context, s *Source) (*past, error) {
	p, lives := &past{source: s}, map[Ref]*life{}
	err := s.each(j.Kinds, func(c Change) error {
		p.advance(c, j.At)
		r, ok := j.Kinds.parse(c.Key)
		if !ok || !j.inScope(r) {
			return ctx.Err()
		}
		m, err := j.metadataOf(ctx, r, c)
		l, mark := lives[r], j.markOf(r, m)
		if l == nil || l.uninstall && mark == "" && !c.Deleted { // helm rollback removes the mark
			l = &life{deletion: deletion{ref: r}}
			lives[r] = l
		}
		if !c.Deleted {
			l.routine = r != j.Target && isRoutine(r, m)
		}
		if m != nil {
			if l.uid = m.UID; r == (Ref{resource: namespaces, Name: metav1.NamespaceSystem}) {
				p.cluster = m.UID
			}
		}
		p.note(l, c, m, mark)
		if c.Deleted {
			delete(lives, r)
		}
		return err
	})
	for _, d := range p.deletions {
		d.replaced = lives[d.ref] != nil && lives[d.ref].began == 0
	}
	if l := lives[j.Target]; l != nil && l.began == 0 {
		p.exists, p.uid = true, l.uid
	}
	return p, err
}

// advance moves the end forward, but not beyond the moment that the user asked for.
func (p *past) advance(c Change, at history.Point) {
	switch {
	case at.Revision > 0:
		p.covered = at.Revision >= p.source.compacted
		if p.beyond = c.Revision > at.Revision; p.beyond {
			return
		}
	case !at.Time.IsZero():
		if p.beyond = p.beyond || c.Time.After(at.Time); p.beyond || c.Estimated || c.Time.IsZero() {
			return
		}
		p.covered = true
	}
	p.end, p.endTime = c.Revision, c.Time
}

// note records a change in the life of an object.
func (p *past) note(l *life, c Change, m *metav1.PartialObjectMetadata, mark string) {
	if !c.Deleted && mark == "" && (m == nil || m.DeletionTimestamp == nil) {
		l.intact = true
		return
	}
	if l.began == 0 {
		if l.began, l.time, l.uninstall = c.Revision, c.Time, mark != ""; !l.routine {
			p.deletions = append(p.deletions, &l.deletion)
		}
	}
	if c.Deleted || mark == uninstalled {
		l.gone = cmp.Or(l.gone, c.Revision)
	}
}

// lastDeletion returns the latest deletion of the target or of its contents. Contents that went while the target was terminating
// count as the target's deletion.
func (j *Job) lastDeletion(p *past) (last *deletion) {
	var own *deletion
	for _, d := range p.deletions {
		switch {
		case d.ref == j.Target:
			last, own = d, d
		case j.Target.contains(d.ref) && (own == nil || own.gone != 0 && own.gone < d.began):
			last = d
		}
	}
	return last
}

// locate finds the moment in a source. exact is false if the source has the target, but ends before the deletion.
func (j *Job) locate(p *past, live *object) (m moment, found, exact bool) {
	m = moment{from: p.end + 1, until: p.end + 1, time: p.endTime}
	last := j.lastDeletion(p)
	switch {
	case j.At != (history.Point{}):
		return m, p.covered, p.beyond || p.source.upToDate
	case isUnfinished(live) && !isTerminating(live): // return to the deletion that the earlier run was undoing
		was := func(uid types.UID) bool { return uid == "" || string(uid) == live.GetAnnotations()[oldUID] }
		own := lists.Where(p.deletions, func(d *deletion) bool { return d.ref == j.Target && was(d.uid) })
		if len(own) == 0 {
			return m, p.exists && was(p.uid) && !p.source.upToDate, false
		}
		last = own[len(own)-1]
	case last == nil, p.exists && (live == nil || isTerminating(live) || p.uid != "" && p.uid != live.GetUID()):
		return m, p.exists, false
	}
	return j.startOfCommand(p, last), last.intact, true
}

// startOfCommand goes back from a deletion through those that preceded it without a pause, or during the same helm uninstall.
func (j *Job) startOfCommand(p *past, last *deletion) moment {
	m := moment{from: last.began, until: last.began, time: last.time, deletion: last}
	for _, d := range slices.Backward(p.deletions[:slices.Index(p.deletions, last)]) {
		related := j.Target.contains(d.ref) || !j.Target.isContainer() && d.ref.Namespace == j.Target.Namespace
		if d.ref == j.Target || d.time.IsZero() || m.time.Sub(d.time) > sameCommand {
			break
		}
		if related {
			m.from, m.time = d.began, d.time
		}
	}
	for _, d := range slices.Backward(p.deletions) {
		if d.uninstall && d.began < m.from && d.gone >= m.from && !d.time.IsZero() && m.time.Sub(d.time) < longestUninstall {
			m.from, m.time = d.began, d.time
		}
	}
	return m
}
