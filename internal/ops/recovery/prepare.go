package recovery

import (
	"context"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// Prepared is a recovery that has been planned, and has not changed etcd yet.
type Prepared struct {
	Change *apply.Change // carries it out, unless its plan is blocked
	Goal   goal.Recovery
	Source *Source // nil for a recovery from a member's data
	Survey Survey
}

// Restores reports whether the data comes from a snapshot, even if Snapshot is not set yet.
func (r Request) Restores() bool { return r.Whole || r.Snapshot != "" }

// Supported returns an error if the cluster file alone rules out the request. Prepare checks that too; call it earlier to avoid
// downloading or rebuilding a snapshot in vain.
func (r Request) Supported(file *spec.Cluster) error {
	return supported(goal.LayoutOf(file))
}

// supported returns an error for etcd setups that quorate cannot recover.
func supported(at layout.Layout) error {
	separateLog := !strings.HasPrefix(at.Etcd.Log, at.Etcd.Member()+"/")
	if why := feature.Recover.Refusal(at.Origins); why != "" {
		return fmt.Errorf("%w: %s", ErrRefused, why)
	}
	if separateLog && !at.Origins.Cloned(model.Etcd) {
		return fmt.Errorf("%w: etcd's static pod keeps its write-ahead log outside its data directory (%s), which quorate cannot recover; %s",
			ErrRefused, at.Etcd.Log, feature.RecoverManually)
	}
	return nil
}

// Prepare checks the request, chooses the data and the host, and plans the recovery. fetchArtifacts must pass the cluster's artifacts to
// the engine; it is called only for an adopted cluster. Call Close once the recovery is over, even if Prepare fails.
func (r *Request) Prepare(ctx context.Context, op apply.Operation, file *spec.Cluster,
	fetchArtifacts func(newHosts bool) error) (*Prepared, error) {
	if err := r.Supported(file); err != nil {
		return nil, err
	}
	if err := r.openBackup(ctx, op.Engine, file, op.Hosts); err != nil {
		return nil, err
	}
	ob, err := r.observe(ctx, op.Engine)
	if err != nil {
		return nil, err
	}
	if file.Spec.Origins().Adopted() {
		if ob, err = r.observeWithTools(ctx, op.Engine, ob, fetchArtifacts); err != nil {
			return nil, err
		}
	}
	p := &Prepared{Survey: Inspect(ctx, op.Engine, ob, op.Hosts)}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if p.Goal, p.Source, err = r.choose(ctx, p.Survey); err != nil {
		return nil, err
	}
	if file.Spec.Origins().Adopted() && len(p.Goal.NewHosts) > 0 && !onlyNewHosts(ob) { // only etcd's tools were fetched so far
		if err := fetchArtifacts(true); err != nil {
			return nil, err
		}
	}
	if p.Change, err = op.Recover(ctx, p.Goal); err != nil {
		return nil, err
	}
	return p, nil
}

// observe observes the cluster and checks that there is something to recover, before any artifact is fetched.
func (r *Request) observe(ctx context.Context, e *engine.Engine) (*observe.Observation, error) {
	ob, err := e.Observe(ctx)
	if err == nil && r.fetchKeys(ctx, e, ob) {
		ob, err = e.Observe(ctx)
	}
	if err != nil {
		return nil, err
	}
	return ob, r.refuse(ob)
}

// observeWithTools fetches the artifacts and observes an adopted cluster again. Its hosts may have etcd only as an image, and reading
// their data requires etcd's binaries.
func (r *Request) observeWithTools(ctx context.Context, e *engine.Engine, ob *observe.Observation,
	fetchArtifacts func(newHosts bool) error) (*observe.Observation, error) {
	if err := fetchArtifacts(onlyNewHosts(ob)); err != nil {
		return nil, err
	}
	ob, err := e.Observe(ctx)
	if err != nil {
		return nil, err
	}
	return ob, r.refuse(ob)
}
