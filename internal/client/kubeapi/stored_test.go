package kubeapi

import "testing"

// An API server with --storage-media-type=application/json stores built-in objects as JSON.
func TestStoredAsJSON(t *testing.T) {
	const node = `{"kind":"Node","apiVersion":"v1","metadata":{"name":"w1"}}`
	if name := DecodeNode([]byte(node)).Name; name != "w1" {
		t.Errorf("name %q", name)
	}
}
