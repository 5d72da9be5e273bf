package kubeapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/internal/util/testenv"
)

// Add-ons are applied in parallel through one client, and so share its discovery cache. This is most useful with the race detector.
func TestConcurrentDiscovery(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(metav1.APIResourceList{APIResources: []metav1.APIResource{{Name: "pools", Kind: "Pool"}}})
	}))
	defer server.Close()
	c := &Client{Rest: testenv.Must(restClient(server.URL, http.DefaultTransport))}
	var group sync.WaitGroup
	for i := range 16 {
		group.Go(func() {
			version := fmt.Sprint("example.com/v", i%4)
			pool := &unstructured.Unstructured{Object: map[string]any{"apiVersion": version, "kind": "Pool"}}
			pool.SetName("a")
			if path, err := c.path(t.Context(), pool); err != nil || path != "/apis/"+version+"/pools/a" {
				t.Errorf("%s: %q, %v", version, path, err)
			}
		})
	}
	group.Wait()
}
