package rotate

import (
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// The plan names the pods that implement Services, whatever they are called, unless it evicts them.
func TestPodsNoteWarnsOfStaleServices(t *testing.T) {
	pods := corev1.PodList{Items: []corev1.Pod{systemPod("coredns-autoscaler-1", "dns-autoscaler"), systemPod("dns-1", "kube-dns"),
		systemPod("helm-1", "coredns"), systemPod("kube-proxy-1", "kube-proxy")}}
	api := testenv.Must(remotetest.FakeAPI(t, func(r *http.Request) (int, any) {
		if r.URL.Path == "/api/v1/pods" {
			return http.StatusOK, pods
		}
		return http.StatusOK, corev1.ConfigMapList{}
	})(t.Context()))
	ob := &observe.Observation{Have: steptest.Made("cp1", "w1"), Shared: &pki.Shared{}}

	for evicts, want := range map[bool]string{false: "kube-system/dns-1, kube-system/helm-1, kube-system/kube-proxy-1", true: ""} {
		notes := testenv.Must(podsNote(t.Context(), api, ob, certs.CARotation{SkipPods: true, RestartPods: evicts}, true))
		if _, named, _ := strings.Cut(strings.Join(notes, "\n"), "may not detect that: "); named != want {
			t.Errorf("--restart-pods=%t: the warning names %q, want %q, in %q", evicts, named, want, notes)
		}
	}
}

func systemPod(name, app string) corev1.Pod {
	ca := &corev1.ConfigMapVolumeSource{}
	ca.Name = kubeapi.RootCA
	return corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: name, Labels: map[string]string{"k8s-app": app},
			OwnerReferences: []metav1.OwnerReference{{UID: "owner", Controller: new(true)}}},
		Spec: corev1.PodSpec{NodeName: "w1", Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{ConfigMap: ca}}}},
	}
}
