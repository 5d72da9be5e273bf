package podnetwork

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestFixNamesThePodAtFault(t *testing.T) {
	crashing := corev1.Pod{Spec: corev1.PodSpec{NodeName: "a", HostNetwork: true}, Status: corev1.PodStatus{Phase: corev1.PodRunning,
		ContainerStatuses: []corev1.ContainerStatus{{State: corev1.ContainerState{
			Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}}}}}
	proxy, plugin := crashing, crashing
	proxy.Namespace, proxy.Name, proxy.Labels = "kube-system", "proxy", map[string]string{"k8s-app": "kube-proxy"}
	plugin.Namespace, plugin.Name = "net", "plugin"
	plugin.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{
		HostPath: &corev1.HostPathVolumeSource{Path: "/etc/cni/net.d"}}}}
	for want, pods := range map[string][]corev1.Pod{"-n kube-system describe pod proxy": {plugin, proxy},
		"-n net describe pod plugin": {plugin}} {
		r := Result{Node: "a"}
		r.add(finding.Error, fixStart, "a new pod does not start")
		(&objects{pods: pods}).findCause(&r, func(corev1.Pod) string { return "its log" })
		if got := r.Problems; len(got) != 1 || !strings.Contains(got[0].Fix, want) || len(got[0].Symptoms) != 1 {
			t.Errorf("want %s, got %+v", want, got)
		}
	}
	plugin.OwnerReferences = []metav1.OwnerReference{{Kind: "DaemonSet"}}
	for message, want := range map[string]string{
		"failed to setup network for sandbox: x509: unknown CA": "`kubectl -n net delete pod plugin`",
		"failed to setup network for sandbox: Unauthorized":     "`kubectl -n net delete pod plugin`",
		"failed to get sandbox image: x509: unknown CA":         fixStart,
	} {
		if got := (&objects{pods: []corev1.Pod{proxy, plugin}}).startFix("a", message); !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %s", message, got)
		}
	}
}

func TestOldestProcessOfAPodIsEntered(t *testing.T) {
	cmd := exec.Command("sh", "-c", regexp.MustCompile(`(?m)^oldest_first.*`).FindString(locateText)+"; oldest_first")
	cmd.Dir, cmd.Stdin = t.TempDir(), strings.NewReader("10/cgroup\n11/cgroup\n12/cgroup\n")
	for pid, started := range map[string]string{"10": "1000", "12": "900"} { // 11 has exited
		testenv.CreateFile(t, filepath.Join(cmd.Dir, pid, "stat"), pid+" (a) b) S "+strings.Repeat("0 ", 18)+started+" 0\n", 0o600)
	}
	if out, err := cmd.Output(); err != nil || string(out) != "12\n10\n" {
		t.Errorf("got %q, %v", out, err)
	}
}
