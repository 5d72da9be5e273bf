package spec

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// Each patch is valid, or is rejected with the given message, its file and its line.
func TestPatches(t *testing.T) {
	const container = "spec:\n  containers:\n  - name: kube-apiserver\n"
	for _, test := range []struct{ name, text, want string }{
		{"kube-apiserver.yaml", container + "    resources: {limits: {memory: 4Gi}}\n", ""},
		{"kube-apiserver0.yaml", container + "    env:\n    - $patch: delete\n      name: HTTP_PROXY\n", ""},
		{"etcd-cpu+merge.json", `{"spec": {"priority": 7, "hostAliases": null}}`, ""},
		{"kube-scheduler+json.yaml", "- {op: add, path: /metadata/annotations/a~1b, value: c}\n" +
			"- {op: add, path: /spec/containers/-, value: {name: x}}\n", ""},
		{"kube-apiserver1+json.yaml", "- op: replace\n  path: /spec/containers/0/livenessProbe/failureThreshold\n  value: 9\n", ""},
		{"two.documents", "", "does not match a patch"},
		{"kube-apiserver2.yaml", "metadata: {annotations: {a: b}}\n---\nspec: {hostIPC: false}\n", ""},

		{"kube-apisever.yaml", "a: b", "kube-apisever.yaml: the file name does not match a patch target; did you mean kube-apiserver?"},
		{"kubelet.yaml", "a: b", "does not match a patch"},
		{"kubeletconfiguration0+merge.yaml", "maxPods: 50\nevictionHard: {memory.available: 200Mi}\n", ""},
		{"kubeletconfiguration+json.yaml", "- {op: add, path: /maxPods, value: 50}\n", ""},
		{"corednsdeployment.yaml", "spec: {template: {spec: {priorityClassName: system-node-critical}}}", ""},
		{"corednsdeployment+json.yaml", "- {op: replace, path: /spec/replicas, value: 3}", ""},

		{"kubeletconfiguration.yaml", "maxPod: 50", "maxPod: unknown key; did you mean maxPods?"},
		{"kubeletconfiguration.yaml", "kubeReserved: {memory: 1GB}", ":1:16: kubeReserved.memory: 1GB is not a quantity; write 1Gi"},
		{"kubeletconfiguration.yaml", "containerLogMonitorInterval: 1s", "at least 3s"},
		{"kubeletconfiguration+merge.yaml", "evictionHard: {nodefs.available: null}\nmaxPods: null", ""},
		{"kubeletconfiguration.yaml", "clusterDomain: x", "quorate manages the field clusterDomain: it is set by spec.network.dnsDomain"},
		{"kubeletconfiguration.yaml", "authentication: {x509: {clientCAFile: /x}}", "quorate manages the field authentication.x509.clientCAFile"},
		{"kubeletconfiguration+json.yaml", "- {op: remove, path: /authentication}", "quorate manages the field authentication.x509.clientCAFile"},
		{"kubeletconfiguration+json.yaml", "- {op: add, path: /maxPod, value: 1}", "/maxPod is not a field; did you mean maxPods?"},
		{"corednsdeployment.yaml", "spec: {replica: 3}", "spec.replica: unknown key; did you mean replicas?"},
		{"corednsdeployment+merge.yaml", "metadata: {name: dns}", "kubeadm manages"},
		{"corednsdeployment+json.yaml", "- {op: remove, path: /spec/selector}", "kubeadm manages"},
		{"etcd+merg.yaml", "a: b", "unknown patch type merg; expected strategic, merge or json after +"},
		{"etcd+.yaml", "a: b", "unknown patch type"},
		{"etcd.yml", "a: b", "does not match a patch"},
		{"etcd~quorate.yaml", "a: b", "reserved for quorate"},
		{"etcd.yaml", "", "the patch is empty"},
		{"etcd.yaml", "a: [", "not YAML"},
		{"etcd.yaml", "\nspec:\n  hostNetwrk: true\n", "etcd.yaml:3:3: spec.hostNetwrk: unknown key; did you mean hostNetwork?"},
		{"etcd.yaml", "spec: {priority: high}", "spec.priority: high is a string; expected a whole number"},
		{"etcd.yaml", "spec: {containers: [{image: x}]}", "identifies the container by name"},
		{"etcd+merge.yaml", "spec: {containers: [{name: etcd}]}", "a merge patch replaces the whole list"},
		{"kube-apiserver.yaml", container + "    command: [x]\n", "the command cannot be patched"},
		{"kube-apiserver.yaml", container + "    image: x\n", "the image cannot be patched"},
		{"kube-apiserver.yaml", container + "    env: [{name: QUORATE_CONFIG, value: x}]\n", "quorate manages this variable"},
		{"kube-apiserver.yaml", "metadata: {name: other}", "kubeadm manages the name and namespace of a static pod"},
		{"etcd+json.yaml", "- {op: put, path: /spec}", "unknown operation put"},
		{"etcd+json.yaml", "- {op: add, path: /spec/hostNetwrk, value: true}", "/spec/hostNetwrk is not a field; did you mean hostNetwork?"},
		{"etcd+json.yaml", "- {op: add, path: spec}", "spec is not valid"},
		{"etcd+json.yaml", "- {op: add, path: /spec/volumes/first}", "first is not a list index"},
		{"etcd+json.yaml", "- {op: add, path: /spec/hostNetwork/x}", "has no nested fields"},
		{"etcd+json.yaml", "- {op: add, path: /spec/containers/0/command/-, value: --x}", "of a container cannot be patched"},
		{"etcd+json.yaml", "- {op: remove, path: /spec/containers}", "of a container cannot be patched"},
		{"etcd+json.yaml", "{op: add}", "expected a list"},
		{"etcd+json.yaml", "- {op: add, pth: /spec}", "[0].pth: unknown key; did you mean path?"},
	} {
		dir := t.TempDir()
		testenv.WriteFile(t, filepath.Join(dir, test.name), test.text, 0o600)
		got, err := LoadPatches(dir)
		switch {
		case test.want == "" && (err != nil || len(got) != 1):
			t.Errorf("%s %q: %v", test.name, test.text, err)
		case test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)):
			t.Errorf("%s %q: got %v, want %q", test.name, test.text, err, test.want)
		}
	}
	if _, err := LoadPatches(t.TempDir()); err == nil || !strings.Contains(err.Error(), "contains no patches") {
		t.Errorf("an empty folder: %v", err)
	}
	if _, err := LoadPatches("/nonexistent"); err == nil || !strings.Contains(err.Error(), "cannot be read") {
		t.Errorf("no folder: %v", err)
	}
}

// An invalid patch is an error in the cluster file that refers to its directory.
func TestPatchesOfAFile(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "patches"), 0o700); err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(good, "v1.36.3}", "v1.36.3, flavour: kubeadm}\n  patchesFolder: patches", 1)
	load := func(patch string) error {
		testenv.WriteFile(t, filepath.Join(dir, "patches", "etcd.yaml"), patch, 0o600)
		_, _, err := LoadBytes(filepath.Join(dir, "c.yaml"), []byte(text))
		return err
	}
	if err := load("spec: {priority: 7}"); err != nil {
		t.Error(err)
	}
	place := filepath.Join(dir, "patches", "etcd.yaml") + ":1:8: spec.prio: unknown key"
	if err := load("spec: {prio: 7}"); err == nil || !strings.Contains(err.Error(), place) {
		t.Error(err)
	}
	text = strings.Replace(text, ", flavour: kubeadm", "", 1)
	if err := load("spec: {priority: 7}"); err == nil || !strings.Contains(err.Error(), "only kubeadm's manifests are patched") {
		t.Error(err)
	}
}
