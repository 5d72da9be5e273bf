package kubeapi

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A pod that started before the ConfigMap's last change is distinguished from one that started after it.
func TestReaders(t *testing.T) {
	changed := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
	at := func(d time.Duration) *metav1.Time { return &metav1.Time{Time: changed.Add(d)} }
	fields := func(text string) *metav1.FieldsV1 { return metav1.NewFieldsV1(text) }
	m := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{ManagedFields: []metav1.ManagedFieldsEntry{
		{Manager: "kubeadm", Time: at(-time.Hour), FieldsV1: fields(`{"f:data":{"f:config.conf":{},"f:kubeconfig.conf":{}}}`)},
		{Manager: "quorate", Time: at(0), FieldsV1: fields(`{"f:data":{"f:kubeconfig.conf":{}}}`)},
		{Manager: "kubectl-edit", Time: at(time.Hour), FieldsV1: fields(`{"f:data":{"f:config.conf":{}}}`)},
	}}}
	if got := changedAt(m.ManagedFields, "kubeconfig.conf"); !got.Equal(changed) {
		t.Errorf("changed at %v, want %v", got, changed)
	}
	if got := changedAt(nil, "kubeconfig.conf"); !got.IsZero() {
		t.Errorf("nobody has noted when, and it was at %v", got)
	}
	for name, pod := range map[string]struct {
		made, began time.Duration
		older       bool
	}{
		"before": {-time.Hour, -time.Hour, true}, "after": {time.Second, time.Second, false},
		"restarted at once, with the old file": {-time.Hour, time.Second, true}, "restarted later": {-time.Hour, time.Hour, false},
	} {
		running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: *at(pod.began)}}
		p := corev1.Pod{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: *at(pod.made)},
			Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{State: running}}}}
		if got := readers([]corev1.Pod{p}, changed)[0]; got.Older != pod.older {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// An unready node gives a useful reason.
func TestUnready(t *testing.T) {
	for says, want := range map[string]string{
		"container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: " +
			"cni plugin not initialized": "it has no pod network: there is no CNI configuration on it",
		"PLEG is not healthy": "PLEG is not healthy",
	} {
		n := corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionFalse,
			Message: says}}}}
		if got := StatusOf(n); got.Ready || got.Why != want {
			t.Errorf("%q: %+v", says, got)
		}
	}
}

// While no controller manager leads, a Deployment's status still counts a pod that was evicted.
func TestDeploymentWithOutdatedStatus(t *testing.T) {
	d := appsv1.Deployment{Status: appsv1.DeploymentStatus{ReadyReplicas: 2},
		Spec: appsv1.DeploymentSpec{Replicas: new(int32(2)), Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "dns"}}}}
	running := corev1.Pod{Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}}
	evicted := running
	evicted.DeletionTimestamp = new(metav1.Now())
	for want, pods := range [][]corev1.Pod{nil, {running, evicted}, {running, running}} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if r.URL.Query().Get("labelSelector") == "app=dns" {
				json.NewEncoder(w).Encode(corev1.PodList{Items: pods})
			} else {
				json.NewEncoder(w).Encode(d)
			}
		}))
		defer server.Close()
		rc, err := restClient(server.URL, http.DefaultTransport)
		if err != nil {
			t.Fatal(err)
		}
		ready, replicas, err := (&Client{Rest: rc}).Deployment(t.Context(), "kube-system", "dns")
		if ready != want || replicas != 2 || err != nil {
			t.Errorf("%d of %d are ready, want %d of 2: %v", ready, replicas, want, err)
		}
	}
}
