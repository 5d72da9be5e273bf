package roll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
)

// verify waits until the hosts serve as they did before, and checks what quorate manages on them, and their pods.
func (r *Roll) verify(ctx context.Context, ids []model.HostID, waiting func(error)) error {
	if err := r.refresh(ctx); err != nil {
		return err
	}
	err := r.observeUntil(ctx, r.BootTimeout, waiting, func() error {
		return each(ids, func(id model.HostID) error {
			is, err := r.stateOf(ctx, id)
			return cmp.Or(err, serves(r.seen, id, r.record.Current[id], is.boot))
		})
	})
	if err != nil {
		return fmt.Errorf("did not come back within %s: %w", seconds.Seconds(r.BootTimeout), err)
	}
	for _, id := range ids {
		if r.gated(id) {
			err = errors.Join(err, remote.AwaitGate(ctx, r.env(id)))
		}
		if r.Recipe.Name != "" {
			err = errors.Join(err, r.Recipe.Finish(ctx, r.env(id)))
		}
	}
	if err != nil {
		return err
	}
	if err := r.unchanged(ctx, ids, waiting); err != nil {
		return err
	}
	err = r.VerifyPods(ctx, lists.Where(ids, r.isNode), func(text string) { r.Engine.Say("%s", text) })
	if failed, is := errors.AsType[apply.PodNetworkError](err); is {
		return fmt.Errorf("the pod network check failed:\n%sTo accept these nodes as they are, add --ignore-host-checks %s",
			finding.Text(failed.Problems), podnetwork.Check)
	}
	return err
}

// working lists what works on a host. etcd's health check is a linearizable read, so a member passes it only once it has caught up.
func working(h model.Host) (out []string) {
	for v := range model.NumComponents {
		if h.Runs(v) {
			out = append(out, v.String())
		}
	}
	for what, is := range map[string]bool{healthyMember: h.Etcd.Healthy.Is(true), readyAPIServer: h.Ready.Is(true),
		readyNode: h.Node.Ready.Is(true), kubeVIP: h.KubeVIP.Running, vipCandidate: h.Carries()} {
		if is {
			out = append(out, what)
		}
	}
	return lists.Set(out)
}

// serves returns what a host still lacks. A Node stays Ready throughout a short reboot, so it must also report the current boot.
func serves(ob *observe.Observation, id model.HostID, before observe.BeforeRoll, boot string) error {
	h := ob.Have.Hosts[id]
	switch missing := lists.Without(before.Working, append(working(h), unmanaged(ob.Facts[id])...)); {
	case !h.Up():
		return fmt.Errorf("%s could not be queried: %s", id, h.Reached.Why())
	case len(missing) > 0:
		return fmt.Errorf("not observed on %s: %s", id, strings.Join(missing, ", "))
	case h.Roles.Node() && ob.API.Nodes[id].BootID != boot:
		return fmt.Errorf("the kubelet on %s has not reported since the boot", id)
	}
	for _, at := range ob.IDs() {
		if f := ob.Facts[at]; slices.Contains(f.Balancer.Out, string(id)) || strings.HasPrefix(f.Rotation[string(id)], "DOWN") {
			return fmt.Errorf("the load balancer on %s has %s out of rotation", at, id)
		}
	}
	return nil
}

// unchanged fails if apply has more to do on a host than before. After a migration of the runtime or the cgroup version, that is expected.
func (r *Roll) unchanged(ctx context.Context, ids []model.HostID, waiting func(error)) error {
	var notes []string
	err := r.observeUntil(ctx, settleTime, waiting, func() error {
		notes = nil
		steps := pending(r.seen)
		for _, id := range ids {
			before := r.record.Current[id]
			added := lists.Where(steps[id], func(a plan.About) bool { return !slices.Contains(before.Pending, a.Kind) })
			text := strings.Join(lists.Map(added, func(a plan.About) string { return strings.TrimSuffix(a.Title+" ("+a.Why+")", " ()") }), ", ")
			switch {
			case len(added) == 0:
			case r.Recipe.Migrates || before.CgroupV1 != r.seen.Facts[id].CgroupV1:
				notes = append(notes, fmt.Sprintf("%s: after the roll, run `quorate plan`, which now has: %s", id, text))
			default:
				return fmt.Errorf("something that quorate manages has changed on %s, so apply would now: %s; undo that with `quorate apply`; "+
					"or change the cluster file to match", id, text)
			}
		}
		return nil
	})
	for _, text := range notes {
		r.Engine.Say("%s", text)
	}
	return err
}

// pending returns the steps that apply has for each host, including refused ones, but not those that change only objects or records.
func pending(ob *observe.Observation) map[model.HostID][]plan.About {
	p, out := plan.Make(ob.Have, ob.Goal.Want, step.Rules()), map[model.HostID][]plan.About{}
	add := func(a plan.About) {
		if !a.ChangesObjects && !strings.HasPrefix(a.Kind, "addon-") && a.Kind != "mark" {
			out[a.Host] = append(out[a.Host], a)
		}
	}
	for _, st := range p.Stages {
		for _, s := range st.Steps {
			add(s.About())
		}
	}
	for _, refused := range slices.Concat(p.Blocked, p.Deferred) {
		refused.Step.Why = refused.Err.Error()
		add(refused.Step)
	}
	return out
}
