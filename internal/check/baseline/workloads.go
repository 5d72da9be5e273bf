package baseline

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// workloads are the pods that worked. They are counted by their direct owner, so a rollout only scales down a ReplicaSet. The owners'
// status is not used, because it is stale while no controller manager leads.
type workloads struct {
	Ready   map[types.UID][]types.UID `json:"ready"`   // all of them, by owner
	OnHosts []pod                     `json:"onHosts"` // those on the stage's hosts
	BootIDs map[model.HostID]string   `json:"bootIDs"`
	Omitted departures                `json:"omitted,omitempty"`

	awaited          []types.UID // if not nil, the only owners whose pods on other hosts still matter
	checkedDemotions bool        // this run has brought Omitted up to date
}

func noteWorkloads(now cluster, ids []model.HostID, omitted departures) workloads {
	w := workloads{Ready: map[types.UID][]types.UID{}, BootIDs: map[model.HostID]string{}, Omitted: omitted}
	for _, id := range ids {
		w.BootIDs[id] = now.nodes[id].Status.NodeInfo.BootID
	}
	for owner := range now.pods {
		for _, p := range lists.Where(w.compared(now, owner), pod.works) {
			w.Ready[owner] = append(w.Ready[owner], p.UID)
			if slices.Contains(ids, p.Node) {
				w.OnHosts = append(w.OnHosts, p)
			}
		}
	}
	return w
}

func (w workloads) compared(now cluster, owner types.UID) []pod {
	return lists.Where(now.pods[owner], func(p pod) bool { return !w.Omitted.has(p) })
}

// settle is called once the stage's own hosts are back. From then on, no new loss elsewhere counts: in a large cluster, some pod is
// always briefly unready.
func (w *workloads) settle(lost []Problem) {
	w.awaited = lists.Map(lost, func(p Problem) types.UID { return p.owner })
}

// lost returns the workloads that have fewer ready pods than before, unless somebody else has caused that.
func (w workloads) lost(ctx context.Context, get kubeapi.Getter, now cluster, changed []model.HostID) (lost []Problem) {
	onHosts := map[types.UID][]pod{}
	for _, p := range w.OnHosts {
		onHosts[p.Owner.UID] = append(onHosts[p.Owner.UID], p)
	}

	for owner, before := range w.Ready {
		r := replicas{cluster: now, changed: changed, before: before, now: w.current(now, owner, onHosts[owner])}
		if r.ready() >= len(before) {
			continue
		}
		problem, found := r.notReturned(ctx, get, onHosts[owner])
		if !found && (w.awaited == nil || slices.Contains(w.awaited, owner)) {
			problem, found = r.failedElsewhere()
		}
		if found {
			lost = append(lost, problem)
		}
	}
	slices.SortFunc(lost, func(a, b Problem) int { return cmp.Compare(a.Name, b.Name) })
	return lost
}

// current returns an owner's pods. After a reboot, the API shows a pod as ready until the kubelet has reported its new container.
func (w workloads) current(now cluster, owner types.UID, onHosts []pod) []pod {
	return lists.Map(w.compared(now, owner), func(p pod) pod {
		rebooted := now.nodes[p.Node].Status.NodeInfo.BootID != w.BootIDs[p.Node]
		sameContainer := slices.ContainsFunc(onHosts, func(old pod) bool { return old.UID == p.UID && old.Container == p.Container })
		if rebooted && sameContainer {
			p.ready = false
		}
		return p
	})
}

// replicas are the pods of one owner.
type replicas struct {
	cluster cluster
	changed []model.HostID
	before  []types.UID
	now     []pod
}

func (r replicas) ready() int { return len(lists.Where(r.now, func(p pod) bool { return p.ready })) }

// wentWithNode reports whether a pod worked on a node that is being removed, or that has failed although this run has not changed it.
func (r replicas) wentWithNode(p pod) bool {
	failed := !r.cluster.nodes[p.Node].ready() && !slices.Contains(r.changed, p.Node)
	leaves := slices.Contains(r.cluster.leaving, p.Node) && !p.terminating
	return !p.ready && slices.Contains(r.before, p.UID) && (failed || leaves)
}

// notReturned looks for a pod of the stage's hosts that is neither ready nor replaced.
func (r replicas) notReturned(ctx context.Context, get kubeapi.Getter, onHosts []pod) (Problem, bool) {
	for _, old := range onHosts {
		removed := slices.Contains(r.cluster.leaving, old.Node)
		tiedToNode := old.Owner.Kind == "DaemonSet" || old.Owner.Kind == "Pod"
		stayed := slices.ContainsFunc(r.now, func(p pod) bool { return p.UID == old.UID && p.ready })
		if stayed || (removed && tiedToNode) {
			continue
		}

		candidates := lists.Where(r.now, func(p pod) bool { return p.Slot == old.Slot })
		unready := lists.Where(candidates, func(p pod) bool { return !p.ready })
		had := 1
		if old.Slot == "" {
			had = len(r.before) - len(lists.Where(r.now, r.wentWithNode))
		}
		desired, err := desiredLike(ctx, get, old, candidates)
		if err != nil {
			return unchecked(old.Workload, "", err), true
		}
		if len(candidates)-len(unready) >= min(had, desired) {
			continue
		}

		problem := r.problem(old)
		problem.node = old.Node
		problem.removed = removed
		if i := slices.IndexFunc(unready, func(p pod) bool { return !p.terminating }); i >= 0 {
			problem.pod = &unready[i]
			problem.noRoom = unready[i].unschedulable || (removed && unready[i].Node == old.Node)
		} else {
			problem.Evidence += "; the pod " + old.Name + " has not been replaced"
		}
		return problem, true
	}
	return Problem{}, false
}

// failedElsewhere looks for a pod that worked, still exists, and is not ready. Whoever deleted one is responsible for its replacement.
func (r replicas) failedElsewhere() (Problem, bool) {
	for _, p := range r.now {
		if p.ready || p.terminating || r.wentWithNode(p) || !slices.Contains(r.before, p.UID) {
			continue
		}
		problem := r.problem(p)
		problem.pod = &p
		problem.elsewhere = true
		return problem, true
	}
	return Problem{}, false
}

func (r replicas) problem(of pod) Problem {
	return Problem{Name: of.Workload, Evidence: fmt.Sprintf("ready pods: %d, down from %d", r.ready(), len(r.before)), owner: of.Owner.UID,
		stillServes: r.ready() > 0}
}

// desiredLike returns how many pods in the place of old its owner wants now. Of an unknown kind of owner, the existing ones count.
func desiredLike(ctx context.Context, get kubeapi.Getter, old pod, existing []pod) (int, error) {
	if !strings.HasPrefix(old.Owner.APIVersion, "apps/") {
		return len(existing), nil
	}

	resource := strings.ToLower(old.Owner.Kind) + "s"
	body, err := get(ctx, path.Join("/apis/apps/v1/namespaces", old.Namespace, resource, old.Owner.Name), nil)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	var owner struct {
		Metadata metav1.ObjectMeta
		Spec     struct {
			Replicas int
			Ordinals struct{ Start int }
		}
		Status struct{ CurrentNumberScheduled, DesiredNumberScheduled int }
	}
	if err := json.Unmarshal(body, &owner); err != nil {
		return 0, err
	}

	switch {
	case owner.Metadata.UID != old.Owner.UID, owner.Metadata.DeletionTimestamp != nil:
		return 0, nil
	case old.Owner.Kind == "DaemonSet":
		return max(len(existing), owner.Status.DesiredNumberScheduled-owner.Status.CurrentNumberScheduled), nil
	case old.Owner.Kind == "StatefulSet":
		ordinal, _ := strconv.Atoi(strings.TrimPrefix(old.Name, old.Owner.Name+"-")) // the controller names all its pods like this
		if first := owner.Spec.Ordinals.Start; ordinal < first || ordinal >= first+owner.Spec.Replicas {
			return 0, nil
		}
	}
	return owner.Spec.Replicas, nil
}
