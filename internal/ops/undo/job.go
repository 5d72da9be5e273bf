package undo

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/util/lists"
)

// Options are the user's choices.
type Options struct {
	At           history.Point // in place of the moment before the deletion
	EmptyVolumes bool          // create claims whose data is lost, and start what uses them
	Include      []Ref         // create these although they could repeat an action; without a name, all of that kind
	Command      string        // the command line without --at, for the commands that the plan suggests
	WithStatus   bool          // restore the status of custom resources
	Timeout      time.Duration // for a deletion to finish, and for objects that are refused
}

// Job is an undo or a history of one object.
type Job struct {
	Options
	Live    *kubeapi.Client
	Kinds   *Kinds
	Target  Ref
	Sources *Sources
	Scratch Scratch

	decoding *decoder
}

func (j *Job) decoder() *decoder {
	if j.decoding == nil {
		j.decoding = &decoder{kinds: j.Kinds, start: j.Scratch}
	}
	return j.decoding
}

// Plan finds the deletion, and works out how to undo it. It only reads the cluster.
func (j *Job) Plan(ctx context.Context) (*Plan, error) {
	p := &Plan{Target: j.Kinds.Name(j.Target), Objects: []*Item{}, Notes: []string{}, job: j, byRef: map[Ref]*Item{},
		byUID: map[types.UID]*Item{}}
	live, err := j.get(ctx, j.Target)
	if err != nil {
		return nil, err
	}
	intact := live != nil && !isTerminating(live) && !isUnfinished(live) && j.At == history.Point{}
	for source := range j.Sources.all(ctx) {
		past, err := j.scan(ctx, source)
		if err != nil && j.decoder().err != nil { // no other source would do better
			return nil, err
		} else if err != nil {
			if err = j.Sources.failed(ctx, source, err); err != nil {
				return nil, err
			}
			continue
		}
		at, found, exact := j.locate(past, live)
		if !found || intact && !exact && source.upToDate && j.Target.isContainer() {
			continue
		}
		if intact && !exact && source.upToDate {
			break
		}
		if err := j.requireSameCluster(ctx, past); err != nil {
			return nil, err
		}
		if saved := j.Sources.keep(source, at); saved != source { // an earlier run's, which may reach further back
			if past, err = j.scan(ctx, saved); err != nil {
				return nil, err
			}
			at, _, _ = j.locate(past, live)
		}
		p.Source, p.Exact = past.source, exact
		return p, p.make(ctx, past, at)
	}
	if p.Notes = append(p.Notes, j.Sources.problems...); intact || ctx.Err() != nil {
		return p, ctx.Err()
	}
	return nil, j.notFound()
}

func (j *Job) notFound() error {
	when := ""
	if j.At != (history.Point{}) {
		when = " as of " + j.At.String()
	}
	why := fmt.Sprintf("found no copy of %s%s", j.Kinds.Name(j.Target), when)
	for _, s := range j.Sources.tried {
		why += "\n  searched " + s.Name
	}
	for _, problem := range j.Sources.problems {
		why += "\n  " + problem
	}
	return etcd.RefusedError{Why: why, Next: "check the name and the namespace (-n), or name an older source with --snapshot or --from"}
}

// requireSameCluster refuses another cluster's data, whose volumes would point to storage that is in use there.
func (j *Job) requireSameCluster(ctx context.Context, p *past) error {
	system, err := j.get(ctx, Ref{resource: namespaces, Name: metav1.NamespaceSystem})
	if system != nil && p.cluster != "" && p.cluster != system.GetUID() {
		return etcd.RefusedError{Why: p.source.Name + " is from another cluster: its namespace kube-system has a different UID"}
	}
	return err
}

func (p *Plan) make(ctx context.Context, past *past, at moment) error {
	j := p.job
	all, err := j.collect(ctx, past.source, at)
	if err != nil {
		return err
	}
	if all[j.Target] == nil {
		return etcd.RefusedError{Why: fmt.Sprintf("%s did not exist at revision %d, or was already terminating", p.Target, at.until-1),
			Next: "run quorate history " + p.Target + " to see when it existed"}
	}
	chosen, err := j.choose(ctx, all, at)
	if err != nil {
		return err
	}
	if err := all[j.Target].unreadable; err != nil {
		return fmt.Errorf("%s in %s could not be decrypted or decoded: %w", p.Target, past.source.Name, err)
	}
	p.Revision, p.Time = at.until-1, at.time
	first, found := lists.Find(past.deletions, func(d *deletion) bool {
		return d.began >= at.from && chosen[d.ref] != nil && chosen[d.ref].deleted == d.began
	})
	if at.deletion != nil && found {
		p.Revision, p.Time = first.began-1, first.time
	}
	if err := p.fill(ctx, all, chosen); err != nil {
		return err
	}
	if at.deletion != nil {
		p.noteOthers(nearby(past, at))
		p.noteEarlier(past, at)
	}
	p.Notes = append(p.Notes, j.Sources.problems...)
	return nil
}

// nearby yields the deletions from shortly before a command until just after it.
func nearby(p *past, at moment) iter.Seq[*deletion] {
	return func(yield func(*deletion) bool) {
		for _, d := range p.deletions {
			if !d.time.IsZero() && at.time.Sub(d.time) < time.Minute && d.time.Sub(at.deletion.time) < sameCommand && !yield(d) {
				return
			}
		}
	}
}

func (p *Plan) noteOthers(deletions iter.Seq[*deletion]) {
	var names []string
	for d := range deletions {
		if name := p.job.Kinds.Name(d.ref); p.byRef[d.ref] == nil && !d.replaced && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		p.Notes = append(p.Notes, "deleted at about the same time, but not part of this undo: "+few(names))
	}
}

// noteEarlier points to the previous deletion in a namespace that exists, because the last one need not be the mistake.
func (p *Plan) noteEarlier(all *past, at moment) {
	before := &past{deletions: lists.Where(all.deletions, func(d *deletion) bool { return d.began < at.from })}
	if d := p.job.lastDeletion(before); d != nil && d.intact && at.deletion.ref != p.job.Target {
		p.Notes = append(p.Notes, fmt.Sprintf("an earlier command deleted %s; to go back to before that, pass --at %d",
			p.job.Kinds.Name(d.ref), p.job.startOfCommand(before, d).from-1))
	}
}

// few joins the first names of a list.
func few(names []string) string { return lists.Abridge(names, ", ", 8) }
