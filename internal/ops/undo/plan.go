package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/lists"
)

// What happens to an object.
const (
	Create = "create"
	Rebind = "rebind" // a PersistentVolume is reserved for its claim
	Relink = "relink" // it exists, and gets its owners back
	Keep   = "keep"   // it exists, and is not touched
	Skip   = "skip"   // it is deliberately not created
	Lost   = "lost"   // it cannot be brought back
)

// Item is one object in a plan. It has none of the object's contents.
type Item struct {
	Action    string   `json:"action"`
	Kind      string   `json:"kind"`
	Group     string   `json:"group,omitempty"`
	Namespace string   `json:"namespace,omitempty"`
	Name      string   `json:"name"`
	Notes     []string `json:"notes,omitempty"`

	ref    Ref
	custom bool
	old    *object // as it was
	body   *object // as it will be created
	live   *object // nil if it is missing
	going  bool    // it exists, but is being deleted
	volume *Item   // of a claim
	claim  *Item   // of a volume
	needs  []Ref   // the claims without whose data it must not be created

	newAddress bool // a Service whose cluster IP or node port is taken
	overdue    bool // a claim that was already terminating at the moment
	held       bool // it is skipped until the user asks for it, or for its owner

	created bool  // by this run
	err     error // of the last attempt
}

func (i *Item) String() string { return i.Kind + " " + strings.TrimPrefix(i.Namespace+"/"+i.Name, "/") }

func (i *Item) note(format string, args ...any) {
	i.Notes = append(i.Notes, fmt.Sprintf(format, args...))
}

func (i *Item) decide(action, format string, args ...any) {
	i.Action = action
	i.note(format, args...)
}

func (i *Item) version() string { return i.old.GroupVersionKind().Version }

func (i *Item) path() string { return i.ref.path(i.version()) }

func (i *Item) changes() bool { return i.Action == Create || i.Action == Rebind || i.Action == Relink }

// Plan is what an undo would do.
type Plan struct {
	Target   string    `json:"target"`
	Source   *Source   `json:"source,omitempty"`   // nil if the target exists and no deletion of it is known
	Revision int64     `json:"revision,omitempty"` // the last one before the deletion began
	Time     time.Time `json:"time,omitzero"`
	// Exact is false if the source ends before the deletion, so that later changes to the objects are lost.
	Exact   bool     `json:"exact"`
	Objects []*Item  `json:"objects"`
	Notes   []string `json:"notes"`

	job   *Job
	byRef map[Ref]*Item
	byUID map[types.UID]*Item
}

// Changes reports whether there is anything to do.
func (p *Plan) Changes() bool { return slices.ContainsFunc(p.Objects, (*Item).changes) }

func (p *Plan) with(action string) []*Item {
	return lists.Where(p.Objects, func(i *Item) bool { return i.Action == action })
}

func (p *Plan) add(s *stored) *Item {
	is, _ := p.job.Kinds.of(s.ref.resource)
	i := &Item{Kind: cmp.Or(is.kind, s.ref.Resource), Group: s.ref.Group, Namespace: s.ref.Namespace, Name: s.ref.Name, ref: s.ref,
		old: s.object, overdue: s.overdue, custom: p.job.Kinds.isCustom(s.version.Key)}
	if s.object != nil {
		i.Kind, i.body, p.byUID[s.object.GetUID()] = s.object.GetKind(), clean(s.object, i.custom), i
	}
	p.Objects, p.byRef[s.ref] = append(p.Objects, i), i
	return i
}

// get returns a live object, or nil if there is none.
func (j *Job) get(ctx context.Context, r Ref) (*object, error) {
	is, served := j.Kinds.of(r.resource)
	if !served {
		return nil, nil
	}
	return j.getPath(ctx, r.path(is.version))
}

func (j *Job) getPath(ctx context.Context, path string) (*object, error) {
	o, err := j.Live.Object(ctx, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return o, err
}

func isTerminating(o *object) bool { return o != nil && o.GetDeletionTimestamp() != nil }

// fill compares the chosen objects with the live cluster, and decides about each.
func (p *Plan) fill(ctx context.Context, all, chosen state) error {
	for _, r := range slices.SortedFunc(maps.Keys(chosen), func(a, b Ref) int { return cmp.Compare(a.Name, b.Name) }) {
		p.add(chosen[r])
	}
	err := lists.InParallel(ctx, p.Objects, parallel, func(ctx context.Context, i *Item) (err error) {
		if i.old == nil {
			i.live, err = p.job.get(ctx, i.ref)
		} else {
			i.live, err = p.job.getPath(ctx, i.path())
		}
		return err
	})
	if err != nil {
		return err
	}
	target := p.byRef[p.job.Target]
	for _, i := range p.Objects {
		i.going = isTerminating(i.live) || i.live != nil && isTerminating(target.live) && target.ref.contains(i.ref)
		switch {
		case i.live != nil && !i.going && isUnfinished(i.live) && i.old != nil:
			i.Action = Relink
		case i.live != nil && !i.going && !(isDefaultAccount(i.ref) && isUnfinished(target.live) && !isMarked(i.live)):
			i.Action = Keep
		case i.old == nil:
			i.decide(Lost, "it could not be decrypted or decoded: %v", all[i.ref].unreadable)
		default:
			i.Action = Create
		}
	}
	for _, step := range []func(context.Context, state) error{p.checkContainers, p.applyRules, p.planVolumes, p.guardData, p.holdBack,
		p.planSnapshots, p.planServices, p.planOwners, p.noteReleases} {
		if err := step(ctx, all); err != nil {
			return err
		}
	}
	slices.SortFunc(p.Objects, func(a, b *Item) int {
		return cmp.Or(cmp.Compare(a.tier(), b.tier()), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Namespace, b.Namespace),
			cmp.Compare(a.Name, b.Name))
	})
	return nil
}

// checkContainers gives up on objects whose namespace or definition is missing as well, and is not the target.
func (p *Plan) checkContainers(ctx context.Context, _ state) error {
	usable := map[Ref]bool{p.job.Target: true}
	for _, i := range p.with(Create) {
		var needs []Ref
		if i.Namespace != "" {
			needs = append(needs, Ref{resource: namespaces, Name: i.Namespace})
		}
		if i.custom {
			needs = append(needs, Ref{resource: crds, Name: i.ref.resource.String()})
		}
		for _, r := range needs {
			if _, known := usable[r]; !known {
				live, err := p.job.get(ctx, r)
				if err != nil {
					return err
				}
				usable[r] = live != nil && !isTerminating(live)
			}
			switch name := p.job.Kinds.Name(r); {
			case usable[r]:
			case i.ref == p.job.Target:
				return etcd.RefusedError{Why: fmt.Sprintf("%s cannot be created, because %s was deleted too", i, name), Next: "quorate undo " + name}
			default:
				i.decide(Lost, "%s was deleted too; undo that afterwards to bring this back", name)
			}
		}
	}
	return nil
}

// ownerUID returns the UID that an object's former owner has now, or "" if it is missing or terminating.
func (p *Plan) ownerUID(ctx context.Context, i *Item, o metav1.OwnerReference) (types.UID, error) {
	group, path := schema.FromAPIVersionAndKind(o.APIVersion, o.Kind).Group, ""
	is, served := lists.Find(p.job.Kinds.all, func(k kind) bool { return k.Group == group && k.kind == o.Kind })
	switch planned := p.byUID[o.UID]; {
	case planned != nil:
		path = planned.path()
	case !served:
		return "", nil
	case is.namespaced:
		path = Ref{is.resource, i.Namespace, o.Name}.path(is.version)
	default:
		path = Ref{is.resource, "", o.Name}.path(is.version)
	}
	live, err := p.job.getPath(ctx, path)
	if live == nil || isTerminating(live) {
		return "", err
	}
	return live.GetUID(), nil
}

// planOwners relinks the dependents that outlived their owner or came back before it, and names the owners that will not come back.
func (p *Plan) planOwners(ctx context.Context, _ state) error {
	for _, i := range p.with(Keep) {
		if i.old == nil || !isSame(i.live, i.old) || p.reasonToSkip(i) != "" {
			continue
		}
		for _, o := range i.old.GetOwnerReferences() {
			if owner := p.byUID[o.UID]; owner.returns() {
				i.Action = Relink
			}
		}
	}
	return lists.InParallel(ctx, p.with(Create), parallel, func(ctx context.Context, i *Item) error {
		for _, o := range i.old.GetOwnerReferences() {
			if p.byUID[o.UID].returns() {
				continue
			}
			if uid, err := p.ownerUID(ctx, i, o); err != nil {
				return err
			} else if owner := p.byUID[o.UID]; uid == "" && owner != nil && owner.held {
				i.note("without its owner, %s %s, until undo creates that", o.Kind, o.Name)
			} else if uid == "" {
				i.note("without its owner, %s %s, which no longer exists", o.Kind, o.Name)
			}
		}
		return nil
	})
}

// returns reports whether an object is in the plan, and is created by this run or was by an unfinished one.
func (i *Item) returns() bool { return i != nil && (i.Action == Create || isUnfinished(i.live)) }
