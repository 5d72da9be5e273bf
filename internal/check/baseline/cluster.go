package baseline

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/lists"
)

// cluster is the little that a comparison needs of the nodes and pods.
type cluster struct {
	nodes   map[model.HostID]node
	pods    map[types.UID][]pod // by owner
	leaving []model.HostID

	hasPlugin bool // pods set up the pod network
}

type node struct {
	Metadata struct {
		Name   model.HostID
		Labels map[string]string
	}
	Status struct {
		Conditions []condition
		NodeInfo   struct{ BootID string }
	}
}

func (n node) ready() bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c condition) bool { return c.Type == "Ready" && c.Status == "True" })
}

// pod is a pod that is meant to keep running.
type pod struct {
	UID       types.UID             `json:"uid"`
	Namespace string                `json:"namespace"`
	Name      string                `json:"name"`
	Node      model.HostID          `json:"node"`
	Workload  string                `json:"workload"`
	Owner     metav1.OwnerReference `json:"owner"`               // a pod without a controller, or a static pod, is its own
	Slot      string                `json:"slot,omitempty"`      // what it shares with only its replacement; "" if replicas are alike
	Container string                `json:"container,omitempty"` // the ID of its first container

	ready, terminating, crashLooping, unschedulable bool
}

func readCluster(ctx context.Context, api *kubeapi.Client) (cluster, error) {
	nodes, err := kubeapi.List[node](ctx, api.Raw, "/api/v1/nodes", nil, nil)
	if err != nil {
		return cluster{}, err
	}
	c := cluster{nodes: map[model.HostID]node{}, pods: map[types.UID][]pod{}}
	for _, n := range nodes {
		c.nodes[n.Metadata.Name] = n
	}

	err = api.EachPod(ctx, func(p *corev1.Pod) {
		c.add(p)
		c.hasPlugin = c.hasPlugin || kubeapi.IsNetworkPlugin(*p)
	})
	if err != nil {
		return cluster{}, err
	}
	return c, nil
}

// add leaves out Jobs and other pods that end, quorate's test pods, and the control plane, which quorate observes directly.
func (c cluster) add(p *corev1.Pod) {
	static := p.Annotations[corev1.MirrorPodAnnotationKey] != ""
	switch {
	case p.Spec.RestartPolicy != corev1.RestartPolicyAlways, p.Status.Phase == corev1.PodSucceeded, p.Status.Phase == corev1.PodFailed:
		return
	case podnetwork.IsTestPod(*p), p.Labels[testLabel] != "", static && p.Labels["tier"] == "control-plane":
		return
	}

	one := pod{UID: p.UID, Namespace: p.Namespace, Name: p.Name, Node: model.HostID(p.Spec.NodeName),
		Owner:         metav1.OwnerReference{Kind: "Pod", Name: p.Name, UID: types.UID(p.Namespace + "/" + p.Name)},
		terminating:   p.DeletionTimestamp != nil,
		ready:         p.DeletionTimestamp == nil && kubeapi.PodReady(p),
		crashLooping:  slices.ContainsFunc(p.Status.ContainerStatuses, crashLooping),
		unschedulable: slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool { return c.Reason == "Unschedulable" }),
	}
	if owner := metav1.GetControllerOf(p); owner != nil && !static {
		one.Owner = *owner
	}
	if len(p.Status.ContainerStatuses) > 0 {
		one.Container = p.Status.ContainerStatuses[0].ContainerID
	}

	one.Workload = path.Join(strings.ToLower(one.Owner.Kind), p.Namespace, one.Owner.Name)
	switch one.Owner.Kind {
	case "ReplicaSet":
		if name, found := strings.CutSuffix(one.Owner.Name, "-"+p.Labels[appsv1.DefaultDeploymentUniqueLabelKey]); found {
			one.Workload = path.Join("deployment", p.Namespace, name)
		}
	case "StatefulSet":
		one.Slot = p.Name
	case "DaemonSet": // no drain deletes its pods, so one with another revision comes from a rollout
		one.Slot = p.Spec.NodeName + "/" + p.Labels[appsv1.ControllerRevisionHashLabelKey]
	}
	c.pods[one.Owner.UID] = append(c.pods[one.Owner.UID], one)
}

// crashLooping reports whether a container keeps exiting, even if it is running now. A reboot or a lost lease also causes a restart or two.
func crashLooping(c corev1.ContainerStatus) bool {
	const restarts, shortRun = 3, 2 * time.Minute
	last := c.LastTerminationState.Terminated
	if c.RestartCount < restarts || last == nil {
		return false
	}
	recovered := c.State.Running != nil && time.Since(c.State.Running.StartedAt.Time) > shortRun
	return !recovered && last.FinishedAt.Sub(last.StartedAt.Time) < shortRun
}

// conditions returns those of some nodes. By convention, every condition but Ready reports a problem.
func (c cluster) conditions(ids []model.HostID) results {
	found := results{}
	for _, id := range ids {
		for _, is := range c.nodes[id].Status.Conditions {
			name := path.Join("node", string(id), is.Type)
			found[name] = ""
			if (is.Type == "Ready") != (is.Status == "True") {
				found[name] = is.Status + ": " + cmp.Or(is.Message, is.Reason)
			}
		}
	}
	return found
}

func (c cluster) brokenWorkloads() []Problem {
	found := results{}
	for _, owner := range slices.Sorted(maps.Keys(c.pods)) {
		pods := lists.Where(c.pods[owner], func(p pod) bool { return !p.terminating })
		if broken := len(pods) - len(lists.Where(pods, pod.works)); broken > 0 {
			found[pods[0].Workload] = fmt.Sprintf("%d of %d pods not ready or crash-looping", broken, len(pods))
		}
	}
	return found.problems("")
}

func (p pod) works() bool { return p.ready && !p.crashLooping }
