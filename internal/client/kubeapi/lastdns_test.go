package kubeapi

import (
	"encoding/json"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestLastDNSPodAwaitsAReplica(t *testing.T) {
	const (
		ready = `"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}`
		young = `"metadata": {"creationTimestamp": "2030-01-01T11:59:50Z"}`
	)
	for others, waits := range map[string]bool{
		``:                                 false,
		`,{` + young + `}`:                 true,
		`,{` + young + `},{` + ready + `}`: false,
		`,{"metadata": {"deletionTimestamp": "2030-01-01T12:00:30Z"}, ` + ready + `}`: true,
		`,{"metadata": {"creationTimestamp": "2030-01-01T11:00:00Z"}}`:                false,
		`,{` + young + `, "status": {"conditions": [{"reason": "Unschedulable"}]}}`:   false,
	} {
		var pods []corev1.Pod
		if err := json.Unmarshal([]byte(`[{"metadata": {"name": "a"}, `+ready+`}`+others+`]`), &pods); err != nil {
			t.Fatal(err)
		}
		if now := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC); awaitsReplica("a", pods, now) != waits || awaitsReplica("b", pods, now) {
			t.Errorf("with %s, waiting is not %v", others, waits)
		}
	}
}

func TestDrainSparesBothDNSDeployments(t *testing.T) {
	pod := func(name, app string, ready corev1.ConditionStatus) corev1.Pod {
		return corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"k8s-app": app}, CreationTimestamp: metav1.Now()},
			Status:     corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}},
		}
	}
	var pods []corev1.Pod
	for _, app := range []string{"kube-dns", "coredns", "syslog"} {
		pods = append(pods, pod(app, app, corev1.ConditionTrue), pod(app+"-starting", app, corev1.ConditionFalse))
	}
	service := corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "kube-dns"}, Spec: corev1.ServiceSpec{
		ClusterIP: "10.96.0.10", Ports: []corev1.ServicePort{{Port: 53, Protocol: corev1.ProtocolUDP}},
		Selector: map[string]string{"k8s-app": "coredns"}}}
	c := clientOf(t, pods, []corev1.Service{service})

	for name, want := range map[string]bool{"kube-dns": true, "coredns": true, "coredns-starting": false, "syslog": false} {
		held, err := c.EvictSparingDNS(t.Context(), Pod{Namespace: metav1.NamespaceSystem, Name: name})
		if isHeld := held != ""; err != nil || isHeld != want {
			t.Errorf("%s: got %q, %v; want it held back: %v", name, held, err, want)
		}
	}
}
