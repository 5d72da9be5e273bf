package etcd_test

import (
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestStoragePrefix(t *testing.T) {
	t.Parallel() // mostly waiting
	c := newTestCluster(t, 1)
	client := c.start(c.nodes[0], etcd.New, c.nodes[0]).client()
	eventually(t, "the member is healthy", client.Health)
	for _, step := range []struct{ key, want string }{
		{"/quorate/keep/snapshot", "/registry/"},
		{"/prod/k8s/namespaces/kube-system", "/prod/k8s/"},
		{"/prod/k8s/example.com/namespaces/kube-system", "/prod/k8s/"},
		{"/prod/k8s/roles/namespaces/kube-system", "/prod/k8s/"},
		{"/registry/namespaces/kube-system", "/registry/"},
	} {
		testenv.Must(client.Etcd.Put(t.Context(), step.key, "value"))
		if got, err := client.StoragePrefix(t.Context()); got != step.want || err != nil {
			t.Errorf("with %s: got %q, %v; want %q", step.key, got, err, step.want)
		}
	}
}
