package baseline

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	// TestName begins the names of the test Deployment and its pods.
	TestName  = "quorate-controller-check"
	testLabel = "quorate.dev/controller-check"

	deploymentsPath = "/apis/apps/v1/namespaces/kube-system/deployments"
	replicaSetsPath = "/apis/apps/v1/namespaces/kube-system/replicasets"
	podsPath        = "/api/v1/namespaces/kube-system/pods"

	admissionName         = "admission"
	controllerManagerName = "kube-controller-manager"
	schedulerName         = "kube-scheduler"

	// electionTime allows for a leader election with the default timeouts, and actTime for a leader to act.
	electionTime = 25 * time.Second
	actTime      = 5 * time.Second
)

// tryControllers returns whether the controllers act. Before a stage, the result from after the previous one still holds.
func (c *Checker) tryControllers(ctx context.Context, api *kubeapi.Client, image string, before bool) (_ results, err error) {
	tried, failed := c.controllers != nil, len(c.controllers.problems("")) > 0
	if before && tried && !failed {
		return c.controllers, nil
	}
	limit := electionTime
	if before && failed {
		limit = actTime
	}

	c.controllers, err = tryDeployment(ctx, api, image, limit)
	if left := removeTestObjects(ctx, api); left != nil && err == nil && c.controllers[admissionName] == "" {
		c.Engine.Say("warning: could not delete the objects with the label %s in kube-system: %v", testLabel, left)
	}
	return c.controllers, err
}

// tryDeployment creates a Deployment whose pod fits no node, and waits for the scheduler to say so. That takes admission, the controller
// manager and the scheduler, but no kubelet or image.
func tryDeployment(ctx context.Context, api *kubeapi.Client, image string, limit time.Duration) (results, error) {
	id := strings.ToLower(rand.Text()[:8])
	err := api.Create(ctx, deploymentsPath, testDeployment(id, image))
	if _, responded := errors.AsType[*apierrors.StatusError](err); responded {
		return results{admissionName: "a test Deployment was rejected: " + err.Error()}, nil
	}
	if err != nil {
		return nil, err
	}

	for end := time.Now().Add(limit); wait.Sleep(ctx, 200*time.Millisecond); {
		found, final, err := progress(ctx, api.Raw, id)
		if err != nil || final || time.Now().After(end) {
			return found, err
		}
	}
	return nil, ctx.Err()
}

// progress returns how far a test Deployment has come, and whether it gets no further.
func progress(ctx context.Context, get kubeapi.Getter, id string) (_ results, final bool, _ error) {
	type object struct {
		Status struct{ Conditions []condition }
	}
	own := map[string]string{"labelSelector": testLabel + "=" + id}

	pods, err := kubeapi.List[object](ctx, get, podsPath, own, nil)
	if err != nil {
		return nil, false, err
	}
	if len(pods) > 0 {
		found := results{admissionName: "", controllerManagerName: "", schedulerName: ""}
		considered := slices.ContainsFunc(pods[0].Status.Conditions, func(c condition) bool { return c.Type == string(corev1.PodScheduled) })
		if !considered {
			found[schedulerName] = "no scheduler has acted on a test pod"
		}
		return found, considered, nil
	}

	sets, err := kubeapi.List[object](ctx, get, replicaSetsPath, own, nil)
	if err != nil {
		return nil, false, err
	}
	for _, set := range sets {
		if failure, failed := lists.Find(set.Status.Conditions, func(c condition) bool { return c.Reason == "FailedCreate" }); failed {
			return results{controllerManagerName: "", admissionName: "a test pod was rejected: " + failure.Message}, true, nil
		}
	}
	return results{controllerManagerName: "no controller has created the pod of a test Deployment"}, false, nil
}

func testDeployment(id, image string) *appsv1.Deployment {
	labels := map[string]string{testLabel: id}
	pod := podnetwork.TestPodSpec(image)
	pod.NodeSelector = labels
	return &appsv1.Deployment{
		TypeMeta:   metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"},
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: TestName + "-" + id, Labels: labels},
		Spec: appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: pod}},
	}
}

// removeTestObjects deletes those of this and any earlier run. It does not rely on the garbage collector, which may be what is broken.
func removeTestObjects(ctx context.Context, api *kubeapi.Client) error {
	return api.DeleteLabelled(context.WithoutCancel(ctx), testLabel, deploymentsPath, replicaSetsPath, podsPath)
}
