package kubeapi

import (
	"encoding/json"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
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
