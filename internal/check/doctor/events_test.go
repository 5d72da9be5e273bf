package doctor

import (
	"context"
	"strings"
	"testing"
	"time"
)

func TestUnexplainedWarningsAreShown(t *testing.T) {
	get := func(context.Context, string, map[string]string) ([]byte, error) {
		return []byte(`{"items": [
{"reason": "Old", "lastTimestamp": "2030-01-01T11:00:00Z"},
{"reason": "FailedMount", "message": "earlier", "lastTimestamp": "2030-01-01T11:58:00Z"},
{"reason": "FailedMount", "message": "no such\nSecret", "eventTime": "2030-01-01T10:00:00.000000Z",
 "series": {"lastObservedTime": "2030-01-01T11:59:30.000000Z"}, "involvedObject": {"kind": "Pod", "namespace": "shop", "name": "db"}}]}`), nil
	}
	events, err := recentWarnings(t.Context(), get, time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC))
	if err != nil || len(events) != 1 || !strings.HasPrefix(events[0], "30s ago, Pod shop/db: FailedMount: no such") ||
		strings.Contains(events[0], "\n") {
		t.Fatalf("%q, %v", events, err)
	}
	if r := (Report{Events: events}); !r.OK() || !strings.Contains(r.Text(), events[0]) || !strings.Contains(r.Text(), "every fault") {
		t.Error(r.Text())
	}
}
