package podnetwork

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestUnreadableLog(t *testing.T) {
	const missing = "failed to try resolving symlinks: no such file or directory"
	pod := func(name, node string, started int64) corev1.Pod {
		state := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Unix(started, 0)}}
		return corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}, Spec: corev1.PodSpec{NodeName: node},
			Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: "app", State: state}}}}
	}
	for name, c := range map[string]struct {
		bodies []string
		want   string
	}{
		"readable":      {[]string{""}, ""},
		"a new line":    {[]string{"2026-01-02T03:04:05.000000006Z " + missing}, ""},
		"being rotated": {[]string{missing, ""}, ""},
		"deleted":       {[]string{missing, missing}, "W"},
	} {
		j := healthy()
		j.pods = append(j.pods, pod("new", "c", 3), pod("old", "c", 2), pod("elsewhere", "b", 1))
		j.tested[2].logFailure = j.logFailure(t.Context(), func(_ context.Context, path string, query map[string]string) ([]byte, error) {
			if path != "/api/v1/namespaces/shop/pods/old/log" || query["tailLines"] != "0" {
				t.Errorf("%s: asked for %s with %v", name, path, query)
			}
			body := c.bodies[0]
			c.bodies = c.bodies[1:]
			return []byte(body), nil
		}, "c")
		if got, text := verdicts(j, ""); got != "a: b: c:"+c.want || c.want != "" && !strings.Contains(text, "shop/old: "+missing) {
			t.Errorf("%s: %s\n%s", name, got, text)
		}
	}
}
