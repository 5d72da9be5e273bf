package baseline

import (
	"context"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

// departures has, by node, the DaemonSets whose pods go away when its demotion removes its labels. They may need the local control
// plane, which stops earlier, so they are not compared.
type departures map[model.HostID][]types.UID

func (d departures) has(p pod) bool { return slices.Contains(d[p.Node], p.Owner.UID) }

// addDepartures covers the demotions that d lacks, such as one that was added to the file after a baseline was stored. It only warns if
// DaemonSets cannot be listed. All their pods are then compared, which can stop a change, but hides no loss.
func (c *Checker) addDepartures(ctx context.Context, d departures, ob *observe.Observation, now survey) departures {
	demoted := lists.Where(ob.Have.IDs(), func(id model.HostID) bool {
		_, covered := d[id]
		return ob.Have.Hosts[id].BecomesWorker && !covered
	})
	if len(demoted) == 0 {
		return d
	}

	found, err := now.cluster.departures(ctx, now.api.Raw, demoted)
	if err != nil {
		if ctx.Err() == nil {
			c.Engine.Say("warning: %s: could not list DaemonSets, so this stage also waits for their pods that select only control plane "+
				"nodes: %v", model.Join(demoted, ", "), err)
		}
		return d
	}

	maps.Copy(found, d)
	return found
}

// departures lists the DaemonSets, because their pods lack the node affinity that tells.
func (c cluster) departures(ctx context.Context, get kubeapi.Getter, demoted []model.HostID) (departures, error) {
	const path = "/apis/apps/v1/daemonsets"
	sets, err := kubeapi.List[appsv1.DaemonSet](ctx, get, path, nil, nil)
	for n := 1; n < attempts && err != nil && wait.Sleep(ctx, time.Second); n++ {
		sets, err = kubeapi.List[appsv1.DaemonSet](ctx, get, path, nil, nil)
	}
	if err != nil {
		return nil, err
	}

	found := departures{}
	for _, id := range demoted {
		found[id] = nil
		for _, set := range sets {
			if !selectsAsWorker(set.Spec.Template.Spec, c.nodes[id]) {
				found[id] = append(found[id], set.UID)
			}
		}
	}
	return found, nil
}

// selectsAsWorker reports whether a pod would still select a node after its demotion.
func selectsAsWorker(spec corev1.PodSpec, n node) bool {
	worker := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: string(n.Metadata.Name), Labels: maps.Clone(n.Metadata.Labels)}}
	for _, label := range kubeapi.ControlPlaneLabels {
		delete(worker.Labels, label)
	}

	matches, _ := nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: spec}).Match(&worker) // an invalid term matches no node
	return matches
}
