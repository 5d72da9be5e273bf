package kubeapi

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// NodeWatch compares a node and its pods with their state when the watch began. It watches the pods instead of listing them, because
// DaemonSets and StatefulSets delete a failed pod at once.
type NodeWatch struct {
	get     Getter
	name    string
	before  corev1.Node
	version string                   // the resource version that pods is at
	pods    map[types.UID]corev1.Pod // the current ones
	running map[types.UID]bool       // the pods that were running at the beginning
	static  []string                 // the static pods that were ready at the beginning
	stopped []string                 // what the kubelet has said about the running pods that it has stopped since
}

// NodeLosses describes what has stopped working on a node.
type NodeLosses struct {
	Harm    []string // pods that the kubelet has rejected or evicted, and new pressure conditions
	Unready []string // what is not ready, as is normal just after a restart of the kubelet
}

var pressures = []corev1.NodeConditionType{corev1.NodeMemoryPressure, corev1.NodeDiskPressure, corev1.NodePIDPressure}

// WatchNode notes what works on a node.
func WatchNode(ctx context.Context, get Getter, name string) (*NodeWatch, error) {
	w := &NodeWatch{get: get, name: name, running: map[types.UID]bool{}}
	if err := w.read(ctx, NodePath(name), nil, &w.before); err != nil {
		return nil, err
	}
	if err := w.list(ctx); err != nil {
		return nil, err
	}

	for uid, p := range w.pods {
		w.running[uid] = p.Status.Phase == corev1.PodRunning && p.DeletionTimestamp == nil
	}
	w.static = w.readyStaticPods()
	return w, nil
}

// UnderPressure reports whether the node had a pressure condition when the watch began.
func (w *NodeWatch) UnderPressure() bool { return len(pressuresOf(w.before)) > 0 }

// Losses catches up with the API server, which takes a second.
func (w *NodeWatch) Losses(ctx context.Context) (NodeLosses, error) {
	if err := w.follow(ctx); err != nil {
		return NodeLosses{}, err
	}
	var now corev1.Node
	if err := w.read(ctx, NodePath(w.name), nil, &now); err != nil {
		return NodeLosses{}, err
	}

	var losses NodeLosses
	for _, condition := range lists.Without(pressuresOf(now), pressuresOf(w.before)) {
		losses.Harm = append(losses.Harm, "the node has "+string(condition))
	}
	losses.Harm = append(losses.Harm, w.stopped...)

	if ready(w.before) && !ready(now) {
		losses.Unready = append(losses.Unready, "the node is not Ready: "+plain.Line(unready(now)))
	}
	for _, name := range lists.Without(w.static, w.readyStaticPods()) {
		losses.Unready = append(losses.Unready, "the static pod "+name+" is not ready")
	}
	return losses, nil
}

func (w *NodeWatch) read(ctx context.Context, path string, params map[string]string, into any) error {
	body, err := w.get(ctx, path, params)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}

func (w *NodeWatch) list(ctx context.Context) error {
	var list corev1.PodList
	if err := w.read(ctx, "/api/v1/pods", map[string]string{"fieldSelector": "spec.nodeName=" + w.name}, &list); err != nil {
		return err
	}

	w.version = list.ResourceVersion
	w.pods = map[types.UID]corev1.Pod{}
	for _, p := range list.Items {
		w.update(p)
	}
	return nil
}

// follow applies the changes to the pods since the last call. If the server no longer has them, it lists the pods again.
func (w *NodeWatch) follow(ctx context.Context) error {
	body, err := w.get(ctx, "/api/v1/pods", map[string]string{"fieldSelector": "spec.nodeName=" + w.name, "watch": "true",
		"resourceVersion": w.version, "timeoutSeconds": "1"})
	if err != nil {
		return err // a list would miss the pods that have been deleted since
	}

	for events := json.NewDecoder(bytes.NewReader(body)); events.More(); {
		var event struct {
			Type   watch.EventType
			Object corev1.Pod
		}
		if err := events.Decode(&event); err != nil || event.Type == watch.Error {
			return w.list(ctx)
		}

		w.version = event.Object.ResourceVersion
		w.update(event.Object)
		if event.Type == watch.Deleted {
			delete(w.pods, event.Object.UID)
		}
	}
	return nil
}

// stoppedByNode reports whether a pod has ended because of its node, and not because of its own containers, deadline or limits, a
// deletion, or pressure that the node already had.
func (w *NodeWatch) stoppedByNode(p corev1.Pod) bool {
	ended := p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded
	switch reason := p.Status.Reason; {
	case reason == "DeadlineExceeded":
		return false
	case ended && reason == "Evicted":
		return strings.Contains(p.Status.Message, "The node ") && !w.UnderPressure()
	case ended && reason != "":
		return true
	case p.DeletionTimestamp != nil, p.Annotations[corev1.MirrorPodAnnotationKey] != "":
		return false
	}

	// A kubelet that rejects a running pod may lose the reason. It clears the pod's status, stops the containers, and then reports their
	// exit codes as if they had ended by themselves (Kubernetes issue 127374).
	cleared := len(p.Status.ContainerStatuses) == 0 && len(w.pods[p.UID].Status.ContainerStatuses) > 0
	return cleared || (ended && p.Spec.RestartPolicy == corev1.RestartPolicyAlways)
}

func (w *NodeWatch) update(p corev1.Pod) {
	if w.running[p.UID] && w.stoppedByNode(p) {
		why := "its events have the reason"
		if p.Status.Reason != "" {
			why = p.Status.Reason + ": " + p.Status.Message
		}
		w.stopped = append(w.stopped, plain.Line(fmt.Sprintf("the kubelet stopped the pod %s/%s (%s)", p.Namespace, p.Name, why)))
		delete(w.running, p.UID)
	}
	w.pods[p.UID] = p
}

func (w *NodeWatch) readyStaticPods() (names []string) {
	isReady := func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }
	for _, p := range w.pods {
		if p.Annotations[corev1.MirrorPodAnnotationKey] != "" && slices.ContainsFunc(p.Status.Conditions, isReady) {
			names = append(names, p.Namespace+"/"+p.Name)
		}
	}
	return lists.Set(names)
}

func pressuresOf(n corev1.Node) (found []corev1.NodeConditionType) {
	for _, c := range n.Status.Conditions {
		if slices.Contains(pressures, c.Type) && c.Status == corev1.ConditionTrue {
			found = append(found, c.Type)
		}
	}
	return found
}
