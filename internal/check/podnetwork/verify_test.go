package podnetwork

import (
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/limits"
)

// kube-proxy never starts on a new node. The time in which its image is pulled is added to the wait, up to a limit.
func TestSlowPullIsWaitedFor(t *testing.T) {
	proxy := corev1.Pod{Spec: corev1.PodSpec{NodeName: "a", HostNetwork: true}, Status: corev1.PodStatus{Phase: corev1.PodPending}}
	proxy.Namespace = "kube-system"
	proxy.Labels = map[string]string{"k8s-app": "kube-proxy"}
	failure := func(isPulling bool) Result {
		event := "Back-off pulling image"
		if isPulling {
			event = `Pulling image "kube-proxy"`
		}
		r := Result{Node: "a", starting: true}
		r.add(finding.Error, fixStart, "a new pod does not start")
		(&objects{pods: []corev1.Pod{proxy}}).findCause(&r, func(corev1.Pod) string { return event })
		return r
	}

	for _, pull := range []time.Duration{0, 20 * time.Minute, 24 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			for clock := startRetryClock(); ; time.Sleep(time.Second) {
				r := failure(time.Since(begun) < pull)
				clock.allowForPulls([]Result{r})
				if !r.worthRetrying(clock.elapsed(), true) {
					break
				}
			}

			want := min(pull, limits.WholePull) + limits.NodeStart
			if got := time.Since(begun); (got - want).Abs() > 2*peerLimit {
				t.Errorf("with a pull of %s, it gave up after %s, want about %s", pull, got, want)
			}
		})
	}
}
