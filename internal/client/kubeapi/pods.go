package kubeapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/limits"
)

// DeletePodsOn deletes the pods of a node that is gone without waiting for its kubelet, as the pod garbage collector would later. A pod
// that cannot be deleted does not hold up the others.
func (c *Client) DeletePodsOn(ctx context.Context, node string) error {
	ctx, cancel := limits.With(ctx, 4*limits.APIRequest)
	defer cancel()
	var list corev1.PodList
	if err := c.Rest.Get().AbsPath("/api/v1/pods").Param("fieldSelector", "spec.nodeName="+node).Do(ctx).Into(&list); err != nil {
		return c.failed("list the pods on "+node, err)
	}
	var first error
	for _, p := range list.Items {
		now := metav1.NewDeleteOptions(0)
		now.Preconditions = metav1.NewUIDPreconditions(string(p.UID)) // a StatefulSet's replacement has the same name
		body, err := json.Marshal(now)
		if err == nil {
			err = c.Rest.Delete().AbsPath("/api/v1/namespaces", p.Namespace, "pods", p.Name).
				SetHeader("Content-Type", runtime.ContentTypeJSON).Body(body).Do(ctx).Error()
		}
		if first == nil && err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			first = c.failed("delete the pod "+p.Namespace+"/"+p.Name, err)
		}
	}
	return first
}

// RestartPods deletes the pods with a label on a node, so that their controller recreates them. It fails instead if a webhook that is
// down would reject the replacement.
func (c *Client) RestartPods(ctx context.Context, namespace, label, node string) error {
	return c.restartPods(ctx, "/api/v1/namespaces/"+namespace+"/pods", label, node, func(corev1.Pod) bool { return true })
}

// Replacement returns, in JSON, a pod like the one that a controller would create in place of p.
func Replacement(p corev1.Pod) ([]byte, error) {
	p.Spec.NodeName, p.Spec.EphemeralContainers = "", nil
	return json.Marshal(corev1.Pod{Spec: p.Spec, ObjectMeta: metav1.ObjectMeta{GenerateName: cmp.Or(p.GenerateName, p.Name),
		Labels: p.Labels, Annotations: p.Annotations, OwnerReferences: p.OwnerReferences}})
}

// tryReplacement fails if a dry run gets no response, or a webhook cannot be called. A denial may not apply to the pod's controller.
func (c *Client) tryReplacement(ctx context.Context, p corev1.Pod) error {
	object, err := Replacement(p)
	if err != nil {
		return err
	}
	body, err := c.DryRunCreate(ctx, "/api/v1/namespaces/"+p.Namespace+"/pods", string(object))
	if err == nil || len(body) == 0 {
		return err
	}
	var status metav1.Status
	if json.Unmarshal(body, &status) == nil && failedWebhook.MatchString(status.Message) {
		return fmt.Errorf("the pod %s was not deleted, because it would not be replaced: %s", p.Name, status.Message)
	}
	return nil
}

// RestartNetworkPods deletes a node's critical DaemonSet pods on the host network, such as kube-proxy and the network plugin.
func (c *Client) RestartNetworkPods(ctx context.Context, node string) error {
	return c.restartPods(ctx, "/api/v1/pods", "", node, func(p corev1.Pod) bool {
		owner := metav1.GetControllerOf(&p)
		return p.Spec.HostNetwork && p.Spec.PriorityClassName == "system-node-critical" && owner != nil && owner.Kind == "DaemonSet"
	})
}

// IsNetworkPlugin reports whether a pod sets up its node's pod network: it is on the host network, and mounts the CNI configuration.
func IsNetworkPlugin(p corev1.Pod) bool {
	return p.Spec.HostNetwork && slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool {
		return v.HostPath != nil && strings.HasPrefix(v.HostPath.Path, path.Dir(layout.Kubeadm().CNI.Conf))
	})
}

// IsKubeProxy reports whether a pod is labelled as kube-proxy.
func IsKubeProxy(p corev1.Pod) bool {
	return p.Namespace == metav1.NamespaceSystem && p.Labels["k8s-app"] == "kube-proxy"
}

// IsDNS reports whether a pod is labelled as cluster DNS, or is in kube-system with the label from CoreDNS's Helm chart.
func IsDNS(p corev1.Pod) bool {
	app := p.Labels["k8s-app"]
	return app == "kube-dns" || app == "coredns" && p.Namespace == metav1.NamespaceSystem
}

func (c *Client) restartPods(ctx context.Context, pods, label, node string, selected func(corev1.Pod) bool) error {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	var list corev1.PodList
	err := c.Rest.Get().AbsPath(pods).Param("labelSelector", label).Param("fieldSelector", "spec.nodeName="+node).Do(ctx).Into(&list)
	if err != nil {
		return c.failed("list the pods "+label+" on "+node, err)
	}
	for _, p := range list.Items {
		if p.DeletionTimestamp != nil || !selected(p) {
			continue
		}
		if err := c.tryReplacement(ctx, p); err != nil {
			return err
		}
		if err := c.remove(ctx, "/api/v1/namespaces/"+p.Namespace+"/pods/"+p.Name); err != nil {
			return err
		}
	}
	return nil
}

// ConfigMap returns a ConfigMap's data, or fs.ErrNotExist.
func (c *Client) ConfigMap(ctx context.Context, namespace, name string) (map[string]string, error) {
	return c.configMap(ctx, "/api/v1/namespaces/"+namespace+"/configmaps/"+name)
}

// mountDelay is the longest time until a ConfigMap change reaches the pods that mount it, with the kubelet's defaults.
const mountDelay = 2 * time.Minute

// Reader is a pod that reads a ConfigMap at startup.
type Reader struct {
	Node     string
	Older    bool // it started before the ConfigMap last changed
	Restarts int
	Looping  bool // it is crash-looping
}

// Readers returns the pods with a label, and whether each has read the current value of a ConfigMap key.
func (c *Client) Readers(ctx context.Context, namespace, label, configMap, key string) ([]Reader, error) {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	var m corev1.ConfigMap
	if err := c.get(ctx, "/api/v1/namespaces/"+namespace+"/configmaps/"+configMap, &m); err != nil {
		return nil, err
	}
	pods, err := c.labelled(ctx, namespace, label)
	return readers(pods, changedAt(m.ManagedFields, key)), err
}

// ReadyOn lists the node of each ready pod.
func ReadyOn(pods []corev1.Pod) (nodes []string) {
	for _, p := range pods {
		if p.DeletionTimestamp == nil && PodReady(&p) {
			nodes = append(nodes, p.Spec.NodeName)
		}
	}
	return nodes
}

func (c *Client) labelled(ctx context.Context, namespace, label string) ([]corev1.Pod, error) {
	var list corev1.PodList
	if err := c.Rest.Get().AbsPath("/api/v1/namespaces/"+namespace+"/pods").Param("labelSelector", label).Do(ctx).Into(&list); err != nil {
		return nil, c.failed("list the pods "+label, err)
	}
	return list.Items, nil
}

func readers(pods []corev1.Pod, changed time.Time) (out []Reader) {
	for i := range pods {
		p := &pods[i]
		r := Reader{Node: p.Spec.NodeName, Older: p.CreationTimestamp.Time.Before(changed) && startedAt(p).Before(changed.Add(mountDelay))}
		for _, s := range p.Status.ContainerStatuses {
			r.Restarts += int(s.RestartCount)
			r.Looping = r.Looping || s.State.Waiting != nil && s.State.Waiting.Reason == "CrashLoopBackOff" ||
				s.State.Terminated != nil && s.State.Terminated.Reason == "Error" && s.RestartCount > 0 && p.DeletionTimestamp == nil &&
					p.Status.Phase == corev1.PodRunning
		}
		out = append(out, r)
	}
	return out
}

// changedAt returns when a key last changed, or zero if that was not recorded.
func changedAt(fields []metav1.ManagedFieldsEntry, key string) (at time.Time) {
	for _, f := range fields {
		if f.FieldsV1 != nil && f.Time != nil && f.Time.After(at) && strings.Contains(f.FieldsV1.GetRawString(), strconv.Quote("f:"+key)) {
			at = f.Time.Time
		}
	}
	return at
}

// startedAt returns when a pod's most recent container started.
func startedAt(p *corev1.Pod) (at time.Time) {
	for _, s := range p.Status.ContainerStatuses {
		if r := s.State.Running; r != nil && r.StartedAt.After(at) {
			at = r.StartedAt.Time
		}
	}
	return at
}

// EachPod visits all pods of the cluster. It holds one page at a time, and asks for protobuf, which is much cheaper than JSON.
func (c *Client) EachPod(ctx context.Context, visit func(*corev1.Pod)) error {
	for next := ""; ; {
		request := c.Rest.Get().AbsPath("/api/v1/pods").Param("limit", "500").
			SetHeader("Accept", runtime.ContentTypeProtobuf+", "+runtime.ContentTypeJSON)
		if next != "" {
			request.Param("continue", next)
		}

		var page corev1.PodList
		limited, cancel := limits.With(ctx, limits.APIRequest)
		err := request.Do(limited).Into(&page)
		cancel()
		if err != nil {
			return c.failed("list the pods", err)
		}

		for i := range page.Items {
			visit(&page.Items[i])
		}
		next = page.Continue
		if next == "" {
			return nil
		}
	}
}
