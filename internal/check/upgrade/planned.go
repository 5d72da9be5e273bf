package upgrade

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// PlannedDrains checks the drains of a plan against the pods in the cluster. A stage that evicts pods which no other node
// can run is an outage, and so is one that removes the only node that can use a volume. The removal of a node whose pods cannot be
// evicted is blocked, unless drains are forced; for an upgrade, Run has checked that, and a roll gets warnings.
func PlannedDrains(ctx context.Context, ob *observe.Observation, p *plan.Plan, from Sources, force bool) {
	serving := ob.Have.Serving()
	if len(serving) == 0 || !slices.ContainsFunc(p.Stages, func(st plan.Stage) bool { return len(drainsOf(st)) > 0 }) {
		return
	}
	l := &checker{Sources: from, ob: ob}
	pods, err := kubeapi.List(ctx, l.from(serving[0]), "/api/v1/pods", nil, func(p corev1.Pod) bool {
		return kubeapi.Movable(&p) && p.DeletionTimestamp == nil
	})
	volumes := sync.OnceValue(func() []corev1.PersistentVolume {
		all, err := list[corev1.PersistentVolume](ctx, l, serving[0], "/api/v1/persistentvolumes")
		l.warnIfFailed("volumes", err)
		return all
	})
	var removed, rolled []corev1.Pod
	var removal plan.About
	for i := range p.Stages {
		st := &p.Stages[i]
		for _, drain := range drainsOf(*st) {
			evicted := lists.Where(pods, func(p corev1.Pod) bool { return p.Spec.NodeName == string(drain.Host) })
			if why := stranded(ob, st.After, evicted); why != "" {
				outage(st, "once %s is drained, %s", drain.Host, why)
			}
			if ob.API.Nodes[drain.Host].Ready && slices.ContainsFunc(st.Steps, takesHostDown) {
				rolled = append(rolled, evicted...)
				if tied := l.lastReplicasTiedTo(ctx, drain.Host, pods, volumes); len(tied) > 0 {
					outage(st, "only %s can run %s, which no other replica stands in for", drain.Host, plain.Line(some(tied)))
				}
			}
			if p.Last().Hosts[drain.Host].Roles != 0 {
				continue
			}
			if claims := pinnedClaims(ob, p.Last(), drain.Host, volumes()); len(claims) > 0 {
				outage(st, "no remaining node can use the volumes of the claims %s; copy their data off %s first", plain.Line(some(claims)),
					drain.Host)
			}
			if ob.API.Nodes[drain.Host].Ready {
				removed, removal = append(removed, evicted...), drain
			}
		}
	}
	if all := slices.Concat(removed, rolled); err == nil && len(all) > 0 {
		err = l.evictions(ctx, serving[0], all)
	}
	l.warnIfFailed(DrainCheck, err)
	for _, f := range l.Findings {
		if len(rolled) == 0 && f.Blocks(nil) && !force {
			p.Blocked = append(p.Blocked, plan.Refused{Step: removal, Err: model.Problem{What: f.Located(), Fix: f.Fix}})
		} else {
			p.Notes = append(p.Notes, f.Summary())
		}
	}
}

func takesHostDown(s plan.Step) bool { return s.About().Reboots || s.About().RunsScript }

func outage(st *plan.Stage, format string, args ...any) {
	st.Risk, st.Reasons = plan.Outage, append(slices.Clone(st.Reasons), "OUTAGE: "+fmt.Sprintf(format, args...))
}

// pinnedClaims returns the claims whose volumes a node can use, and no node that remains in the end. The labels of a node that has yet to
// join are unknown, so it may be able to use any volume that is not tied to the removed node's name.
func pinnedClaims(ob *observe.Observation, end model.Cluster, id model.HostID, volumes []corev1.PersistentVolume) (claims []string) {
	own := ob.API.Nodes[id].Labels
	shared := maps.Clone(own)
	maps.DeleteFunc(shared, func(_, value string) bool { return value == string(id) || value == own[corev1.LabelHostname] })
	for _, v := range volumes {
		if v.Status.Phase != corev1.VolumeBound || v.Spec.ClaimRef == nil || v.Spec.NodeAffinity == nil || v.Spec.NodeAffinity.Required == nil {
			continue
		}
		selector := nodeaffinity.NewLazyErrorNodeSelector(v.Spec.NodeAffinity.Required)
		canUse := func(name model.HostID, labels map[string]string) bool {
			is, _ := selector.Match(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: string(name), Labels: labels}})
			return is // an invalid term matches no node
		}
		remains := func(other model.HostID) bool {
			n, exists := ob.API.Nodes[other]
			return end.Hosts[other].Node.Registered.Is(true) && (exists && canUse(other, n.Labels) || !exists && canUse(other, shared))
		}
		if canUse(id, own) && !slices.ContainsFunc(end.IDs(), remains) {
			claims = append(claims, v.Spec.ClaimRef.Namespace+"/"+v.Spec.ClaimRef.Name)
		}
	}
	return claims
}

func drainsOf(st plan.Stage) []plan.About {
	return lists.Where(lists.Map(st.Steps, plan.Step.About), func(a plan.About) bool { return a.Drains })
}

// stranded describes the pods that no node would accept, and why. It returns "" if there are none.
func stranded(ob *observe.Observation, c model.Cluster, pods []corev1.Pod) string {
	var names, reasons []string
	ids := c.IDs()
	for _, p := range pods {
		if slices.ContainsFunc(ids, func(id model.HostID) bool { return c.Hosts[id].Node.Registered.Is(true) && rejects(ob, c, id, p) == "" }) {
			continue
		}
		if names = append(names, p.Namespace+"/"+p.Name); reasons != nil {
			continue
		}
		for _, id := range lists.Where(ids, func(id model.HostID) bool { return c.Hosts[id].Node.Registered.Is(true) }) {
			reasons = append(reasons, string(id)+" "+rejects(ob, c, id, p))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return plain.Line(fmt.Sprintf("no node can run %s (%s)", some(names), some(reasons)))
}

// rejects returns the reason why a node would not accept a pod in a planned state, or "". It ignores resources and affinities.
func rejects(ob *observe.Observation, c model.Cluster, id model.HostID, p corev1.Pod) string {
	h := c.Hosts[id]
	n, exists := ob.API.Nodes[id]
	switch {
	case h.Node.Drained.Is(true) || h.Roles == 0 && !h.Unlisted:
		return "is being drained"
	case n.Cordoned:
		return "is cordoned"
	case exists && !h.Node.Ready.Is(true):
		return "is not Ready"
	}
	taints := n.Taints
	if !exists {
		if taints = ob.Goal.NodeSettings(id).Taints; !h.Roles.Has(model.Worker) {
			taints = append(taints, kubeapi.ControlPlaneTaints(ob.Goal.Artifacts.Versions.Kubernetes)...)
		}
	}
	if t, is := untolerated(p, taints); is {
		return "has the taint " + t.ToString()
	}
	return ""
}
