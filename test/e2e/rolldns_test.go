//go:build lab

package e2e

import (
	"encoding/json"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/util/testenv"
)

// testRollSparesDNS drains a node that runs all DNS pods. They have the label from CoreDNS's Helm chart and no disruption budget, and they
// take longer to become ready than to terminate.
func testRollSparesDNS(t *testing.T, c *cluster) {
	kubectl := func(args ...string) string {
		return c.byHand(t, append([]string{"-n", "kube-system"}, args...)...)
	}
	var original appsv1.Deployment
	testenv.Check(t, json.Unmarshal([]byte(kubectl("get", "deployment/coredns", "-o", "json")), &original))

	chart := appsv1.Deployment{TypeMeta: original.TypeMeta, Spec: original.Spec,
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "chart"}}
	chart.Spec.Template.Labels = map[string]string{"k8s-app": "coredns"}
	chart.Spec.Selector = metav1.SetAsLabelSelector(chart.Spec.Template.Labels)
	chart.Spec.Template.Spec.Containers[0].ReadinessProbe.InitialDelaySeconds = 20
	manifest, err := json.Marshal(chart)
	testenv.Check(t, err)

	kubectl("cordon", "cp1", "cp3", "w1")
	c.create(t, "cp1", string(manifest))
	c.awaitKubectl(t, "both pods are ready on cp2", "cp1", "-n", "kube-system", "wait", "deployment/chart",
		"--for=jsonpath={.status.readyReplicas}=2")
	kubectl("uncordon", "cp1", "cp3", "w1")
	kubectl("set", "selector", "service/kube-dns", "k8s-app=coredns")
	kubectl("scale", "deployment/coredns", "--replicas=0")
	c.awaitKubectlOutput(t, "kubeadm's pods are gone", "", "cp1", "-n", "kube-system", "get", "pods", "-l", "k8s-app=kube-dns", "-o", "name")

	c.drill(t, "run", "--yes", "hang-coredns@cp2").want(t, 3).says(t, "no CoreDNS pod is serving")

	// Pods that the Service does not select must not pass for a replacement.
	kubectl("scale", "deployment/coredns", "--replicas=2")
	c.awaitKubectl(t, "kubeadm's pods are back", "cp1", "-n", "kube-system", "wait", "deployment/coredns",
		"--for=jsonpath={.status.readyReplicas}=2")

	// The command runs as soon as the drain has ended.
	address := kubectl("get", "service/kube-dns", "-o", "jsonpath={.spec.clusterIP}")
	connect := "timeout 3 bash -c ': </dev/tcp/" + address + "/53'"
	c.roll(t, "cp2", "--reboot", "never", "--command", connect).want(t, 0)
	if left := kubectl("get", "pods", "-l", "k8s-app=coredns", "--field-selector=spec.nodeName=cp2", "-o", "name"); left != "" {
		t.Errorf("cp2 was not drained: it still runs %s", left)
	}

	c.awaitKubectl(t, "kubeadm's pods are ready", "cp1", "-n", "kube-system", "wait", "deployment/coredns",
		"--for=jsonpath={.status.readyReplicas}=2")
	kubectl("set", "selector", "service/kube-dns", "k8s-app=kube-dns")
	kubectl("delete", "deployment/chart", "--cascade=foreground")
	c.cordonedAre(t, "")
}
