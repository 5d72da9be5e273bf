package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/nodes"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/reconcile/step/setup"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/seconds"
)

// UnfinishedError lists the hosts that could not be reset; the others were.
type UnfinishedError struct {
	Hosts map[model.HostID]error
	Of    int
}

func (u UnfinishedError) Error() string {
	lines := []string{fmt.Sprintf("%d of %d hosts were not reset", len(u.Hosts), u.Of)}
	for _, id := range slices.Sorted(maps.Keys(u.Hosts)) {
		lines = append(lines, fmt.Sprintf("  %s: %s", id, host.Reason(u.Hosts[id], string(id))))
	}
	return strings.Join(lines, "\n")
}

// Unwrap returns the wrapped errors.
func (u UnfinishedError) Unwrap() []error { return slices.Collect(maps.Values(u.Hosts)) }

// Reset removes everything that quorate installed from the hosts, in parallel, and the cluster's state from
// adopted hosts. A failure on one host does not stop the others.
func (e *Engine) Reset(ctx context.Context, ids ...model.HostID) error {
	file := e.observer.File
	adopted, partial := file.Spec.Origins().Adopted(), len(ids) < len(file.SSHHosts())
	title, end := "remove quorate's components", "the cluster has been removed from all its hosts"
	if adopted {
		title, end = "remove the cluster's components", "the cluster has been removed from its hosts; anything left in place is listed above"
	}
	if partial {
		end = "the cluster has been removed from " + plan.Hosts(ids)
	}
	var ob *observe.Observation
	if adopted || partial {
		var err error
		if ob, err = e.Observe(ctx); err != nil {
			return err
		}
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	failed := map[model.HostID]error{}
	e.tell(Event{Kind: StageRun, Stage: 1, Of: 1})
	for _, id := range ids {
		about := plan.About{Kind: "reset", Host: id, Title: title, Irreversible: true}
		e.tell(Event{Kind: StepRun, Step: &about, Text: about.Title})
		begun := time.Now()
		wg.Go(func() {
			ctx, cancel := host.WithLimit(ctx, limits.CopyStep)
			defer cancel()
			r := &running{about: about, begun: begun}
			r.wait.command = func() string { return host.Running(ctx) }
			wg.Go(func() { e.report(ctx, r) })
			err := e.sweep(ctx, ob, id, ids)
			if err == nil {
				e.tell(Event{Kind: StepDone, Step: &about, Took: seconds.Seconds(time.Since(begun))})
				return
			}
			e.tell(Event{Kind: StepFail, Step: &about, Took: seconds.Seconds(time.Since(begun)), Err: err.Error()})
			mu.Lock()
			defer mu.Unlock()
			failed[id] = err
		})
	}
	wg.Wait()
	if len(failed) > 0 {
		return UnfinishedError{failed, len(ids)}
	}
	e.tell(Event{Kind: Finished, Text: end})
	return nil
}

// sweep cleans up one of the hosts. ob is nil if they are all hosts of a cluster that quorate created.
func (e *Engine) sweep(ctx context.Context, ob *observe.Observation, id model.HostID, hosts []model.HostID) error {
	h, ok := e.observer.Hosts[id]
	if !ok {
		return errors.New("it is not connected")
	}
	if ob != nil {
		if other := observe.OtherHost(ob.Goal, id, ob.Facts[id]); other != "" && !slices.Contains(hosts, other) {
			return fmt.Errorf("the machine at its address is %s, and was left alone; correct the addresses of both in the file", other)
		}
	}
	file, ours := e.observer.File, true
	if file.Spec.Origins().Adopted() {
		if err := ob.Facts[id].Err; err != nil {
			return err
		}
		ours = ob.Facts[id].Ours()
		if err := e.markFirst(ctx, ob, id); err != nil {
			return err
		}
	}
	swept, err := nodes.Sweep(ctx, h, goal.LayoutOf(file), file.Metadata.Name, file.Spec.Network.PodCIDR, file.OriginOf(string(id), ours))
	if swept.Kept != "" {
		e.tell(kept(id, nodes.SweptFiles, swept.Kept))
	}
	for _, l := range swept.Left {
		e.tell(Event{Kind: Note, Text: fmt.Sprintf("%s: left in place: %s", id, l)})
	}
	return err
}

// markFirst writes the marker file on an adopted host that has none, so that an interrupted reset can resume. The host must first be
// verified to belong to the cluster.
func (e *Engine) markFirst(ctx context.Context, ob *observe.Observation, id model.HostID) error {
	h := ob.Have.Hosts[id]
	if (precond.Host{ID: id}).MarkedFirst(ob.Have) == nil {
		return nil
	}
	if why := cmp.Or(ob.Have.Conflict, h.Obstacle.Or("")); why != "" {
		return fmt.Errorf("it has no marker file and could not be confirmed as part of this cluster: %s; nothing was changed on it; "+
			"if it does belong to the cluster, run `kubeadm reset` on it", why)
	}
	return (setup.Mark{}).Do(ctx, e.env(ob, id))
}
