package undo

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	retryPause = 500 * time.Millisecond
	// settling is how long a refusal may be due to a stale cache of the API server, such as that of namespaces.
	settling = 10 * time.Second
)

// Progress is how Apply reports its work.
type Progress struct {
	Say  func(format string, args ...any) // may be called concurrently
	Step func(kind, title string, do func() error) error
}

// run is one execution of a plan.
type run struct {
	*Plan
	Progress
}

// finalError is a failure that a retry cannot fix.
type finalError struct{ error }

func statusOf(err error) *apierrors.StatusError {
	status, _ := errors.AsType[*apierrors.StatusError](err)
	return status
}

// Apply executes the plan. It checks each object again, so it never overwrites what was created in the meantime. An object that
// fails does not stop those that do not depend on it.
func (p *Plan) Apply(ctx context.Context, progress Progress) error {
	r := &run{p, progress}
	target := p.byRef[p.job.Target]
	todo := append(p.with(Create), p.with(Relink)...)
	if rebound := p.with(Rebind); len(rebound) > 0 { // first, because the deletion may still be going on
		err := r.Step("undo-retain", "protect the volumes from deletion", func() error {
			return r.failures(ctx, r.retry(ctx, rebound, nil, func(ctx context.Context, v *Item) error { return r.reserve(ctx, v, false) }))
		})
		if err != nil {
			return err
		}
	}
	if target.going && target.changes() {
		err := r.Step("undo-wait", "wait until the deletion of "+target.String()+" has finished", func() error {
			return r.failures(ctx, r.retry(ctx, []*Item{target}, nil, r.awaitDeletion))
		})
		if err != nil {
			return err
		}
	}
	created := r.Step("undo-create", "create the missing objects", func() error {
		rest := todo
		if target.ref.isContainer() && target.changes() {
			if err := r.failures(ctx, r.retry(ctx, []*Item{target}, r.sayCreated, r.create)); err != nil {
				return err
			}
			rest = lists.Without(todo, []*Item{target})
		}
		return r.failures(ctx, r.retry(ctx, rest, r.sayCreated, r.create))
	})
	if ctx.Err() != nil || target.ref.isContainer() && target.err != nil {
		return created
	}
	return errors.Join(created, r.Step("undo-relink", "link the objects to their owners", func() error { return r.relinkAll(ctx, todo) }))
}

var errHeldBack = errors.New("not attempted, because it could start without the data that failed")

// retry handles the items tier by tier, in rounds, until all have succeeded or the timeout has passed. A failure does not hold back
// Services and stateless workloads, because they may be what a failing webhook needs. It returns the items that failed.
func (r *run) retry(ctx context.Context, todo []*Item, done func([]*Item), do func(context.Context, *Item) error) (failed []*Item) {
	begun, reported := time.Now(), ""
	for {
		last, mayHelp := time.Since(begun) >= r.job.Timeout, false
		for tier := range tiers {
			batch := lists.Where(todo, func(i *Item) bool { return i.tier() == tier })
			noData := slices.ContainsFunc(failed, func(i *Item) bool { return i.tier() == tierData || i.tier() == tierVolume })
			if noData && (tier == tierStateful || tier == tierCustom) || mayHelp && !last && tier == tierAdmission {
				for _, i := range batch {
					i.err = errHeldBack
				}
			} else {
				// Every item gets its own result, even after a cancellation.
				_ = lists.InParallel(context.Background(), batch, parallel, func(_ context.Context, i *Item) error { i.err = do(ctx, i); return nil })
			}
			for _, i := range batch {
				if i.err != nil {
					failed, mayHelp = append(failed, i), mayHelp || isTransient(i.err, time.Since(begun))
				}
			}
			if good := lists.Without(batch, failed); done != nil && len(good) > 0 {
				done(good)
			}
		}
		if last || !mayHelp || ctx.Err() != nil {
			return failed
		}
		if waiting := failed[0].failure(); waiting != reported && time.Since(begun) > 2*time.Second {
			reported = waiting
			r.Say("retrying for up to %s: %s", seconds.Seconds(r.job.Timeout), r.explain(ctx, errors.New(waiting)))
		}
		if !wait.Sleep(ctx, min(max(retryPause, time.Since(begun)/10), 5*time.Second)) {
			return failed
		}
		todo, failed = failed, nil
	}
}

func isTransient(err error, elapsed time.Duration) bool {
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return elapsed < settling
	}
	return !errors.Is(err, errHeldBack) && !errors.As(err, new(finalError)) && !apierrors.IsInvalid(err) && !apierrors.IsBadRequest(err)
}

// failure describes an item's error. A webhook may quote a Secret, so its values are removed.
func (i *Item) failure() string {
	message := i.err.Error()
	if status := statusOf(i.err); status != nil {
		message = status.Error()
	}
	if i.ref.resource == secrets {
		data, _ := i.old.Object["data"].(map[string]any)
		for _, value := range data {
			encoded, _ := value.(string)
			plain, _ := base64.StdEncoding.DecodeString(encoded)
			if encoded != "" && (strings.Contains(message, encoded) || strings.Contains(message, strings.TrimSpace(string(plain)))) {
				message = fmt.Sprintf("refused (%s); the message is not shown, because it contains a value of the Secret",
					cmp.Or(apierrors.ReasonForError(i.err), "no reason given"))
			}
		}
	}
	return i.String() + ": " + message
}

func (r *run) failures(ctx context.Context, failed []*Item) error {
	if len(failed) == 0 || ctx.Err() != nil {
		return ctx.Err()
	}
	lines := lists.Map(failed[:min(len(failed), 20)], (*Item).failure)
	if len(failed) == 1 {
		return r.explain(ctx, errors.New(lines[0]))
	}
	if len(failed) > len(lines) {
		lines = append(lines, fmt.Sprintf("and %d more", len(failed)-len(lines)))
	}
	return r.explain(ctx, fmt.Errorf("%d objects failed:\n  %s", len(failed), strings.Join(lines, "\n  ")))
}

// explain says how to get past a webhook that is down. It may reject the very objects that would bring it back.
func (r *run) explain(ctx context.Context, err error) error {
	return kubeapi.ExplainWebhook(ctx, r.job.Live.Raw, err)
}

func (r *run) sayCreated(batch []*Item) {
	if made := lists.Where(batch, func(i *Item) bool { return i.created }); len(made) > 0 {
		r.Say("created %s", few(lists.Map(made, (*Item).String)))
	}
}

func (r *run) awaitDeletion(ctx context.Context, i *Item) (err error) {
	if i.live, err = r.job.getPath(ctx, i.path()); isTerminating(i.live) {
		return fmt.Errorf("its deletion has not finished%s", blockers(i.live))
	}
	return err
}

// create creates an object without its owners, unless it exists.
func (r *run) create(ctx context.Context, i *Item) (err error) {
	if err := r.awaitDeletion(ctx, i); err != nil {
		return err
	}
	switch {
	case i.live != nil && isDefaultAccount(i.ref) && !isMarked(i.live) && r.byRef[r.job.Target].returns() && r.job.Target.isContainer():
		i.created = true // Kubernetes was faster, but its copy lacks the settings
		return r.job.Live.MergePatch(ctx, i.path(), i.body.Object)
	case i.live != nil && i.Action == Create && !isUnfinished(i.live) && i.tier() != tierRevision:
		r.Say("%s was created by someone else in the meantime, and is left as it is", i)
		return nil
	case i.live != nil:
		return r.restoreStatus(ctx, i)
	case i.Action == Relink && i.tier() != tierRevision:
		return finalError{errors.New("it was deleted after the plan was made")}
	case i.volume != nil:
		err = r.reserve(ctx, i.volume, true)
	case i.ref.resource == volumes:
		err = r.adoptClaim(ctx, i)
	default:
		err = r.checkClaims(ctx, i)
	}
	if err != nil {
		return err
	}
	for again := true; again; again = r.releaseRefused(i, err) {
		i.live, err = r.job.Live.CreateObject(ctx, i.ref.collection(i.version()), unfinished, i.body)
	}
	if i.created = err == nil; err != nil {
		return err
	}
	if i.newAddress {
		r.Say("%s now has the %s", i, addressNames(i.live))
	}
	return r.restoreStatus(ctx, i)
}

func (r *run) restoreStatus(ctx context.Context, i *Item) error {
	if !r.job.WithStatus || !i.custom || i.old.Object["status"] == nil || i.live.Object["status"] != nil && !i.created ||
		!isUnfinished(i.live) || !r.hasStatusSubresource(i) || takesSnapshot(i) { // its old status names the old content
		return nil
	}
	return r.job.Live.MergePatch(ctx, i.path()+"/status", map[string]any{"status": i.old.Object["status"]})
}
