package kubeapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestPodIsKeptWhileAWebhookIsDown(t *testing.T) {
	for message, kept := range map[string]bool{`failed calling webhook "mesh.example"`: true, "exceeded quota": false} {
		var deleted atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			switch r.Method {
			case http.MethodGet:
				fmt.Fprint(w, `{"apiVersion":"v1","kind":"PodList","items":[{"metadata":{"namespace":"kube-system","name":"proxy",
"ownerReferences":[{"kind":"DaemonSet","controller":true}]},"spec":{"hostNetwork":true,"priorityClassName":"system-node-critical"}}]}`)
			case http.MethodPost:
				w.WriteHeader(http.StatusInternalServerError)
				fmt.Fprintf(w, `{"apiVersion":"v1","kind":"Status","status":"Failure","message":%q}`, message)
			case http.MethodDelete:
				deleted.Store(true)
			}
		}))
		defer server.Close()
		c := &Client{Rest: testenv.Must(restClient(server.URL, http.DefaultTransport))}
		if err := c.RestartNetworkPods(t.Context(), "w1"); IsRejected(err) != kept || deleted.Swap(false) == kept {
			t.Errorf("%s: network pods: %v", message, err)
		}
		if err := c.RestartPods(t.Context(), "kube-system", "", "w1"); IsRejected(err) != kept || deleted.Load() == kept {
			t.Errorf("%s: deleted %t: %v", message, deleted.Load(), err)
		}
	}
}
