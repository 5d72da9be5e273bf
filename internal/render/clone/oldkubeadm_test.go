package clone

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
	"quorate.dev/quorate/internal/render/kubeadm"
	"quorate.dev/quorate/internal/util/testenv"
)

const manuallyEditedPod = `apiVersion: v1
kind: Pod
spec:
  containers:
  - command:
    - server
    - --edited=yes
    env:
    - {name: TZ, value: UTC}
    image: server
    name: server
`

// Each version reads another configuration, or takes patches in another way. With --rootfs, kubeadm writes only below a directory.
func TestOlderKubeadmAppliesEdits(t *testing.T) {
	testenv.Slow(t, "downloads kubeadm")
	testenv.Root(t)
	for version, api := range map[string]string{"1.17.5": "v1beta1", "1.21.2": "v1beta2", "1.22.4": "v1beta2"} {
		binary := testenv.InstallCondaForge(t, "kubeadm", "kubernetes-node="+version)
		stored := fmt.Appendf(nil, "apiVersion: kubeadm.k8s.io/%s\nkind: ClusterConfiguration\nkubernetesVersion: v%s\n", api, version)
		cc, err := kubeadm.Read(stored)
		testenv.Check(t, err)
		for v, phase := range map[model.Component]string{model.Etcd: "etcd local", model.APIServer: "control-plane apiserver",
			model.ControllerManager: "control-plane controller-manager", model.Scheduler: "control-plane scheduler"} {
			edits, err := Pair{}.Edits(v, manuallyEditedPod, cc)
			testenv.Check(t, err)
			in := componenttest.Prod("cp2")
			in.Layout, in.Spec.Kubernetes.Version, in.Patches = layout.Kubeadm(), cc.KubernetesVersion, []spec.Patch{{}}
			in.Spec.Components = map[string]spec.Component{v.String(): {ExtraArgs: map[string]spec.Values{"edited": edits.Flags["edited"]}}}
			config, err := component.KubeadmConfig(in, stored, "existing", in.EtcdMembers)
			testenv.Check(t, err)
			root, patches := t.TempDir(), in.Layout.Kubelet.Patches
			testenv.Check(t, errors.Join(os.MkdirAll(root+patches, 0o700), os.WriteFile(root+"/config", config, 0o600),
				os.WriteFile(path.Join(root, patches, v.String()+"+strategic.json"), edits.Patch, 0o600)))
			args := strings.Fields("init phase " + phase + " --config /config --rootfs " + root)
			out, failed := exec.Command(binary, append(args, kubeadm.PatchFlags(version, patches)...)...).CombinedOutput()
			pod, err := os.ReadFile(root + component.ManifestPath(in.Layout, v))
			if err = cmp.Or(failed, err); err != nil || strings.Contains(string(out), "unknown field") ||
				!strings.Contains(string(pod), "--edited=yes") || !strings.Contains(string(pod), "name: TZ") {
				t.Errorf("%s, %s: %v\n%s%s", version, v, err, out, pod)
			}
		}
	}
}
