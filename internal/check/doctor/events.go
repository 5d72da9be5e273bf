package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/plain"
)

const (
	// eventWindow is long enough for the kubelet and the controllers to repeat a failure that persists.
	eventWindow = 5 * time.Minute
	mostReasons = 5
)

func lastSeen(e corev1.Event) time.Time {
	if e.Series != nil {
		return e.Series.LastObservedTime.Time
	}
	return cmp.Or(e.LastTimestamp.Time, e.EventTime.Time, e.CreationTimestamp.Time)
}

// recentWarnings returns the newest Warning event for each reason. They point to faults that no check is written for.
func recentWarnings(ctx context.Context, get kubeapi.Getter, now time.Time) ([]string, error) {
	events, err := kubeapi.List(ctx, get, "/api/v1/events", map[string]string{"fieldSelector": "type=Warning"},
		func(e corev1.Event) bool {
			return now.Sub(lastSeen(e)) < eventWindow && !strings.HasPrefix(e.InvolvedObject.Name, baseline.TestName)
		})
	slices.SortStableFunc(events, func(a, b corev1.Event) int { return lastSeen(b).Compare(lastSeen(a)) })
	var lines []string
	shown := map[string]bool{}
	for _, e := range events {
		if of := e.InvolvedObject; !shown[e.Reason] && len(lines) < mostReasons {
			shown[e.Reason] = true
			lines = append(lines, plain.Line(fmt.Sprintf("%s ago, %s %s: %s: %s", max(0, now.Sub(lastSeen(e))).Round(time.Second), of.Kind,
				strings.TrimPrefix(of.Namespace+"/"+of.Name, "/"), e.Reason, e.Message)))
		}
	}
	return lines, err
}

// allPassed returns the ending of a report without findings. The checks cover only known faults, so it never calls the cluster healthy.
func (r Report) allPassed() string {
	text := fmt.Sprintf("no problems found by these %d checks, which do not cover every fault\n", len(checks))
	if len(r.Skipped) > 0 {
		text = finding.Incomplete
	}
	if len(r.Events) == 0 {
		return text
	}
	return text + "If something still fails, start with the latest Warning events (kubectl get events -A --field-selector type=Warning):\n  " +
		strings.Join(r.Events, "\n  ") + "\n"
}
