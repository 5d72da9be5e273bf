package addon

import (
	"context"
	"encoding/json"
	"io/fs"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
)

// recordedObjects serves objects by path, and records what is written.
type recordedObjects struct {
	has     map[string]string
	written strings.Builder
}

func (r *recordedObjects) Raw(_ context.Context, path string, _ map[string]string) ([]byte, error) {
	if r.has[path] == "" {
		return nil, fs.ErrNotExist
	}
	return []byte(r.has[path]), nil
}

func (r *recordedObjects) Apply(_ context.Context, objects []runtime.Object) error {
	return json.NewEncoder(&r.written).Encode(objects)
}

func (r *recordedObjects) MergePatch(_ context.Context, _ string, patch map[string]any) error {
	return json.NewEncoder(&r.written).Encode(patch)
}

func TestMigrateKubeadm(t *testing.T) {
	has := map[string]string{
		systemConfigMaps + "kubelet-config-1.21": `{"data": {"kubelet": "of 21"}}`,
		systemConfigMaps + "kubelet-config-1.23": `{"data": {"kubelet": "of 23"}}`,

		dnsRole:       `{"rules": [{"resources": ["pods"]}]}`,
		dnsDeployment: `{"spec": {"template": {"spec": {"tolerations": [{"key": "node-role.kubernetes.io/master"}]}}}}`,
	}
	const old = "1.22 1.23 1.24 1.28 1.29"
	for _, to := range strings.Fields(old + " 1.30") {
		c := &recordedObjects{has: has}
		if err := MigrateKubeadm(t.Context(), c, to); err != nil {
			t.Fatal(err)
		}
		for text, versions := range map[string]string{"of 21": "1.22", `"kubeadm:kubelet-config-1.22"`: "1.22", "of 23": "1.24",
			`"name":"kubelet-config"`: "1.24", "ClusterStatus": "1.24 1.28 1.29", "kubeadm:cluster-admins": "1.29",
			"endpointslices": old, "pods": old, "/master": old, "/control-plane": old} {
			if want := strings.Contains(versions, to); strings.Contains(c.written.String(), text) != want {
				t.Errorf("%s: %s is written: %t, want %t", to, text, !want, want)
			}
		}
	}
}
