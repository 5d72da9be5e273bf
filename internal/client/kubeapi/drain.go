package kubeapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// Annotations on a node that is being removed. leavingKey also records who cordoned it, because quorate must not uncordon a node that a
// person cordoned.
const (
	leavingKey   = "quorate.dev/leaving"
	givenUpKey   = "quorate.dev/drain-given-up"
	byUs         = "cordoned"
	bySomebody   = "was-cordoned"
	MirrorPodKey = "kubernetes.io/config.mirror"
)

// Pod is a pod that a drain must evict.
type Pod struct {
	Namespace, Name string
	// Ending means that the pod is already terminating.
	Ending bool
	// Naked means that no controller would recreate the pod.
	Naked bool
}

func (p Pod) String() string { return p.Namespace + "/" + p.Name }

// PodsOn returns the pods on a node that a drain must evict: all except DaemonSet pods, static pods, finished pods, and
// replacements that came back despite the cordon.
func (c *Client) PodsOn(ctx context.Context, node NodeStatus) ([]Pod, error) {
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	var list corev1.PodList
	if err := c.Rest.Get().AbsPath("/api/v1/pods").Param("fieldSelector", "spec.nodeName="+node.Name).Do(ctx).Into(&list); err != nil {
		return nil, c.failed("list the pods on "+node.Name, err)
	}
	var out []Pod
	for i := range list.Items {
		if p := &list.Items[i]; Movable(p) && !cameBack(p, node) {
			out = append(out, Pod{Namespace: p.Namespace, Name: p.Name, Ending: p.DeletionTimestamp != nil,
				Naked: metav1.GetControllerOf(p) == nil})
		}
	}
	return out, nil
}

// cameBack reports whether a controller has created a pod that tolerates the cordon since quorate cordoned the node. Evicting it again
// would never end. kubectl drain leaves such pods too, because it lists the pods only once.
func cameBack(p *corev1.Pod, node NodeStatus) bool {
	cordon := &corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}
	tolerates := func(t corev1.Toleration) bool { return t.ToleratesTaint(klog.Background(), cordon, false) }
	return !node.LeavingSince.IsZero() && !p.CreationTimestamp.Time.Before(node.LeavingSince) && p.DeletionTimestamp == nil &&
		metav1.GetControllerOf(p) != nil && slices.ContainsFunc(p.Spec.Tolerations, tolerates)
}

// leavingSince returns when quorate marked a node as leaving. Old servers track no managed fields, but the cordon's taint has a time.
func leavingSince(n corev1.Node) time.Time {
	cordon, _ := lists.Find(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeUnschedulable })
	if len(n.ManagedFields) == 0 && n.Annotations[leavingKey] == byUs && cordon.TimeAdded != nil {
		return cordon.TimeAdded.Time
	}
	return changedAt(n.ManagedFields, leavingKey)
}

// Movable reports whether draining its node evicts a pod.
func Movable(p *corev1.Pod) bool {
	owner := metav1.GetControllerOf(p)
	_, mirror := p.Annotations[MirrorPodKey]
	return !mirror && (owner == nil || owner.Kind != "DaemonSet") &&
		p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed
}

// Cordon makes a node unschedulable and marks it as leaving. It reports whether that changed anything, in which case a pod may have just
// been scheduled there.
func (c *Client) Cordon(ctx context.Context, node string) (changed bool, err error) {
	var n corev1.Node
	if err := c.get(ctx, NodePath(node), &n); err != nil {
		return false, err
	}
	whose := byUs
	if n.Spec.Unschedulable {
		whose = cmp.Or(n.Annotations[leavingKey], bySomebody)
	}
	if n.Spec.Unschedulable && n.Annotations[leavingKey] == whose {
		return false, nil
	}
	return true, c.MergePatch(ctx, NodePath(node), map[string]any{
		"metadata": map[string]any{"annotations": map[string]any{leavingKey: whose, givenUpKey: nil}},
		"spec":     map[string]any{"unschedulable": true},
	})
}

// Uncordon reverts Cordon. A node that a person had cordoned stays unschedulable.
func (c *Client) Uncordon(ctx context.Context, node string) error {
	var n corev1.Node
	if err := c.get(ctx, NodePath(node), &n); err != nil {
		return err
	}
	whose := n.Annotations[leavingKey]
	if whose == "" {
		return nil
	}
	change := map[string]any{"metadata": map[string]any{"annotations": map[string]any{leavingKey: nil, givenUpKey: nil}}}
	if whose == byUs {
		change["spec"] = map[string]any{"unschedulable": nil}
	}
	return c.MergePatch(ctx, NodePath(node), change)
}

// SetUnschedulable cordons or uncordons a node as a person would, so that Uncordon leaves it alone.
func (c *Client) SetUnschedulable(ctx context.Context, node string, is bool) error {
	return c.MergePatch(ctx, NodePath(node), map[string]any{
		"metadata": map[string]any{"annotations": map[string]any{leavingKey: nil, givenUpKey: nil}},
		"spec":     map[string]any{"unschedulable": is},
	})
}

// GiveUpDrain records that quorate no longer waits for the pods on a leaving node.
func (c *Client) GiveUpDrain(ctx context.Context, node string) error {
	return c.MergePatch(ctx, NodePath(node), map[string]any{"metadata": map[string]any{"annotations": map[string]any{givenUpKey: "true"}}})
}

// Evict requests the eviction of a pod. If that is refused, as by a disruption budget, held is the reason. A pod that no longer exists is
// not an error.
func (c *Client) Evict(ctx context.Context, p Pod) (held string, err error) {
	refusal, err := c.evict(ctx, p, nil)
	return refusal.Reason, err
}

// Refusal is the API server's reason for refusing an eviction. The zero value means that it was accepted.
type Refusal struct {
	Reason    string
	Temporary bool // the server suggests a retry
}

// DryRunEviction checks whether the API server would evict a pod now. It changes nothing.
func (c *Client) DryRunEviction(ctx context.Context, p Pod) (Refusal, error) {
	return c.evict(ctx, p, &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}})
}

func (c *Client) evict(ctx context.Context, p Pod, options *metav1.DeleteOptions) (Refusal, error) {
	body, err := json.Marshal(&policyv1.Eviction{ // without an apiVersion, the server assumes the one that it has
		ObjectMeta:    metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name},
		DeleteOptions: options,
	})
	if err != nil {
		return Refusal{}, fmt.Errorf("write the eviction of %s: %w", p, err)
	}
	ctx, cancel := limits.With(ctx, limits.APIRequest)
	defer cancel()
	// Disable client-go's retries: 429 is a meaningful response here.
	request := c.Rest.Post().AbsPath("/api/v1/namespaces/" + p.Namespace + "/pods/" + p.Name + "/eviction").MaxRetries(0).Body(body)
	if options != nil {
		request.Param("dryRun", metav1.DryRunAll) // admission webhooks see only this one
	}
	err = request.Do(ctx).Error()
	status, answered := errors.AsType[*apierrors.StatusError](err)
	switch {
	case err == nil, apierrors.IsNotFound(err):
		return Refusal{}, nil
	case !answered || !slices.Contains(refusals, status.ErrStatus.Code):
		return Refusal{}, c.failed("evict "+p.String(), err)
	}
	why := []string{status.ErrStatus.Message}
	if d := status.ErrStatus.Details; d != nil {
		for _, cause := range d.Causes {
			why = lists.Add(why, cause.Message)
		}
	}
	return Refusal{Reason: strings.Join(why, " "),
		Temporary: apierrors.IsTooManyRequests(err) || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause)}, nil
}

// refusals are the status codes of a webhook (400), a terminating namespace (403), an admission policy (422), a budget (429),
// and of several budgets for one pod (500).
var refusals = []int32{400, 403, 422, 429, 500}
