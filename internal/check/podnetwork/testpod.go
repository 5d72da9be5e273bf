package podnetwork

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/util/limits"
)

const (
	testName  = "quorate-network-check"
	testLabel = "quorate.dev/network-check"

	podsPath     = "/api/v1/namespaces/kube-system/pods"
	policiesPath = "/apis/networking.k8s.io/v1/namespaces/kube-system/networkpolicies"
	callLimit    = 15 * time.Second
)

var testLabels = map[string]string{testLabel: "true"}

// IsTestPod reports whether p was created by Verify.
func IsTestPod(p corev1.Pod) bool { return p.Labels[testLabel] != "" }

// testPod returns the pod for a node. Only its sandbox is needed, which the kubelet creates before it looks for the image, so the node need
// not have the image.
func testPod(n corev1.Node, image string) *corev1.Pod {
	spec := TestPodSpec(image)
	spec.NodeName = n.Name
	spec.ActiveDeadlineSeconds = new(int64(2 * limits.Stretch(limits.NodeStart).Seconds()))
	return &corev1.Pod{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: metav1.ObjectMeta{GenerateName: testName + "-", Labels: testLabels,
			// Give it a controller, so that a pod left behind by a killed apply does not block a drain.
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: n.Name, UID: n.UID, Controller: new(true)}}},
		Spec: spec,
	}
}

// TestPodSpec passes the restricted Pod Security Standard, tolerates all taints and pulls no image.
func TestPodSpec(image string) corev1.PodSpec {
	return corev1.PodSpec{
		Tolerations:                   []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
		TerminationGracePeriodSeconds: new(int64(0)),
		AutomountServiceAccountToken:  new(false),
		ShareProcessNamespace:         new(true), // otherwise CRI-O starts no process for the sandbox
		SecurityContext: &corev1.PodSecurityContext{RunAsNonRoot: new(true), RunAsUser: new(int64(65535)),
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault}},
		Containers: []corev1.Container{{Name: "pause", Image: image, ImagePullPolicy: corev1.PullNever,
			SecurityContext: &corev1.SecurityContext{AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true),
				Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}}}}},
	}
}

func (c Cluster) createPod(ctx context.Context, n corev1.Node) (p corev1.Pod, err error) {
	body, err := json.Marshal(testPod(n, c.Seen.Goal.Base.ImagePause))
	if err == nil {
		err = c.API.Rest.Post().AbsPath(podsPath).Timeout(callLimit).Body(body).Do(ctx).Into(&p)
	}
	return p, err
}

// exemptTestPods allows all traffic to and from the test pods, and only those, if a NetworkPolicy would restrict it.
func (c Cluster) exemptTestPods(ctx context.Context, o *objects) error {
	meta := metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: testName, Labels: testLabels}
	both := []networking.PolicyType{networking.PolicyTypeIngress, networking.PolicyTypeEgress}
	if !slices.ContainsFunc(both, func(t networking.PolicyType) bool { return o.restriction(corev1.Pod{ObjectMeta: meta}, t) != "" }) {
		return nil
	}
	return c.API.Apply(ctx, []runtime.Object{&networking.NetworkPolicy{
		TypeMeta: metav1.TypeMeta{APIVersion: "networking.k8s.io/v1", Kind: "NetworkPolicy"}, ObjectMeta: meta,
		Spec: networking.NetworkPolicySpec{PodSelector: metav1.LabelSelector{MatchLabels: testLabels}, PolicyTypes: both,
			Ingress: []networking.NetworkPolicyIngressRule{{}}, Egress: []networking.NetworkPolicyEgressRule{{}}}}})
}

// removeTestObjects deletes the test objects of this and any earlier run, even if ctx is cancelled.
func (c Cluster) removeTestObjects(ctx context.Context) error {
	if err := c.API.DeleteLabelled(context.WithoutCancel(ctx), testLabel, podsPath, policiesPath); err != nil {
		return fmt.Errorf("could not delete the objects with the label %s in kube-system: %w", testLabel, err)
	}
	return nil
}

// explain returns the state of a pod that has not started, and its latest event, such as the network plugin's error.
func (c Cluster) explain(ctx context.Context, p corev1.Pod) string {
	found, _ := kubeapi.UnreadyPods(ctx, c.API.Raw, "/api/v1/namespaces/"+p.Namespace+"/pods",
		map[string]string{"fieldSelector": "metadata.name=" + p.Name}, time.Time{}, 1)
	if len(found) == 0 { // the kubelet has rejected it, or the API did not respond
		return cmp.Or(p.Status.Message, "no reason is known")
	}
	return found[0].String()
}
