package kubeapi

import (
	"context"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"
)

func TestUnreadyPods(t *testing.T) {
	const before, during = "2026-01-01T09:00:00Z", "2026-01-01T10:01:00Z"
	since := time.Date(2026, 1, 1, 10, 0, 0, 0, time.UTC)
	waiting := func(reason string) string { return `{"state": {"waiting": {"reason": "` + reason + `"}}}` }
	pull := func(count int, at string) string {
		return fmt.Sprintf(`{"reason": "Failed", "message": "Failed to pull image x: not found", "count": %d, "lastTimestamp": %q},
			{"reason": "Failed", "message": "Error: ImagePullBackOff", "count": 9, "lastTimestamp": %q}`, count, at, during)
	}
	crash := func(count int, at string) string {
		return fmt.Sprintf(`{"restartCount": %d, "state": {"waiting": {"reason": "CrashLoopBackOff"}},
			"lastState": {"terminated": {"startedAt": %q}}}`, count, at)
	}
	for name, c := range map[string]struct {
		container, events, says string
		stuck                   bool
	}{
		"first failed pull":     {waiting("ErrImagePull"), pull(1, during), "ErrImagePull; event: Failed: Failed to pull image x", false},
		"repeated failed pulls": {waiting("ImagePullBackOff"), pull(4, during), "not found", true},
		"no new attempt yet":    {waiting("ImagePullBackOff"), pull(40, before), "not found", false},
		"invalid image":         {waiting("InvalidImageName"), "", "pod net/agent on w1: InvalidImageName", true},
		"one crash":             {crash(1, during), "", "log: no route to the API", false},
		"crash loop":            {crash(5, during), "", "log: no route to the API", true},
		"earlier crash loop":    {crash(50, before), "", "CrashLoopBackOff", false},
		"no sandbox": {waiting("ContainerCreating"), `{"reason": "FailedCreatePodSandBox", "message": "sandbox ` + strings.Repeat("a1", 32) +
			` has no network"}`, "sandbox … has no network", false},
	} {
		get := func(_ context.Context, at string, _ map[string]string) ([]byte, error) {
			return []byte(map[string]string{"log": "no route to the API\n", "events": `{"items": [` + c.events + `]}`,
				"pods": `{"items": [{"status": {"conditions": [{"type": "Ready", "status": "True"}]}},
					{"metadata": {"namespace": "net", "name": "agent", "creationTimestamp": "` + during + `"}, "spec": {"nodeName": "w1"},
					"status": {"initContainerStatuses": [{"ready": true}, ` + c.container + `]}}]}`}[path.Base(at)]), nil
		}
		pods, err := UnreadyPods(t.Context(), get, "/api/v1/pods", nil, since, 3)
		if err != nil || len(pods) != 1 || pods[0].Stuck != c.stuck || !strings.Contains(pods[0].String(), c.says) {
			t.Errorf("%s: %#v, %v", name, pods, err)
		}
	}
}
