package service

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/node/edit"
)

func TestSetImageMigrates(t *testing.T) {
	const manifest = `kind: Pod
spec:
  containers:
  - command:
    - program
    - --v=2
    - %s
    image: k8s.gcr.io/%s:0.0.1
    livenessProbe:
      httpGet:
        path: /health
`
	for _, c := range []struct {
		program, version, flag, text string
		has                          bool
	}{
		{"kube-scheduler", "v1.23.6", "--port=0", "--port", true},
		{"kube-scheduler", "v1.24.3", "--port=0", "--port", false},
		{"kube-scheduler", "v1.24.3", "--port=10251", "--port", true},
		{"kubelet", "v1.28.15", "--pod-infra-container-image=a", "--pod-infra", true},
		{"kubelet", "v1.29.4", "--pod-infra-container-image=a", "--pod-infra", false},
		{"etcd", "3.4.16-0", "--name=a", "serializable", false},
		{"etcd", "3.5.37-0", "--name=a", "serializable", true},
		{"etcd", "3.7.5-0", "--experimental-initial-corrupt-check=true", "--feature-gates=InitialCorruptCheck=true", true},
	} {
		image := "registry.k8s.io/" + c.program + ":" + c.version
		pod, err := edit.ReadPod(fmt.Sprintf(manifest, c.flag, c.program))
		if err == nil {
			pod, err = SetImage(pod, c.program, Retagged(pod.Image(), image))
		}
		if err != nil || pod.Image() != image || strings.Contains(pod.Text(), c.text) != c.has {
			t.Errorf("%+v: %v\n%s", c, err, pod.Text())
		}
		if is, _ := versionOf(pod.Text(), c.program, `"k8s.gcr.io/`+c.program+`:0.0.1"`); is != "0.0.1" {
			t.Errorf("%+v: the old container counts as %s", c, is)
		}
	}
}

func TestDiagnosisSkipsUsage(t *testing.T) {
	const cause = "Error: failed to parse kubelet flag: unknown flag: --network-plugin"
	cmd := exec.Command("sh", "-c", diagnoseText+"last_lines")
	cmd.Stdin = strings.NewReader(cause + "\nUsage:\n  kubelet [flags]\n\nFlags:\n      --address ip\nSecure serving flags:\n")
	if out, err := cmd.Output(); err != nil || LastLogLine(string(out)) != cause {
		t.Errorf("%v: %s", err, out)
	}
}
