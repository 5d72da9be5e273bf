package adopt

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func summary(t *testing.T, f Survey) string {
	t.Helper()
	_, r, err := f.Make()
	if err != nil {
		t.Fatal(err)
	}
	return r.Summary()
}

func TestSummaryNamesTheTool(t *testing.T) {
	f := unitCluster(t, 3, "api.internal:6443")
	withProxyPod(f, "nginx", "/etc/nginx", "nginx.conf", nginxConfig)
	for i := range 3 {
		f.Machines[i].Seen.Timers = map[string][]string{"renew.timer": {"kubeadm"}}
	}
	text := summary(t, f)
	testenv.Contains(t, text, "set up by kubeadm", "etcd: a systemd unit on cp1, cp2, cp3; managed",
		"renew.timer runs kubeadm on cp1, cp2, cp3",
		"If a tool set up this cluster", "rewrite /srv/lb/nginx.conf", "/etc/hosts, where api.internal points to 10.0.0.11", "--verbose")
	if lines := strings.Count(text, "\n"); lines > 40 {
		t.Errorf("%d lines:\n%s", lines, text)
	}
	f.API.Kubeadm = strings.Replace(f.API.Kubeadm, "nowhere.internal", "lb-apiserver.kubernetes.local", 1)
	testenv.Contains(t, summary(t, f), "set up by Kubespray", "Running Kubespray again", "kubelet and kubeadm over upgraded ones")
	f.Machines[0].Seen.HostsFile += "# kubekey hosts END\n"
	testenv.Contains(t, summary(t, f), "set up by KubeKey")
}

func TestSummaryOfPlainKubeadm(t *testing.T) {
	if text := summary(t, lone(t)); strings.Contains(text, "running it again") || strings.Contains(text, "--event-ttl") {
		t.Errorf("the summary has what does not belong there:\n%s", text)
	}
}

func TestDocker(t *testing.T) {
	f := unitCluster(t, 1, "api.internal:6443")
	for i := range f.Machines {
		x := &f.Machines[i]
		x.Node.Runtime = "docker://24.0.9"
		x.Seen.Processes = append(x.Seen.Processes, Process{Name: "dockerd", Unit: "docker"}, Process{Name: "containerd", Unit: "docker"})
	}
	file, report := adopted(t, f)
	testenv.Contains(t, report, "warning: cp1, w1: the container runtime is Docker with cri-dockerd")
	if unit := file.Spec.Adopted.Units["containerd"]; unit != "docker" {
		t.Errorf("the runtime's unit is %q", unit)
	}
}

// New nodes get containerd, so Docker's unit must not become the runtime's unit of the whole cluster.
func TestDockershim(t *testing.T) {
	f := unitCluster(t, 1, "api.internal:6443")
	for i := range f.Machines {
		x := &f.Machines[i]
		x.Node.Runtime = "docker://20.10.8"
		x.Seen.Processes = append(x.Seen.Processes, Process{Name: "dockerd", Unit: "docker"}, Process{Name: "containerd", Unit: "docker"})
	}
	f.API.Kubeadm = strings.Replace(f.API.Kubeadm, "v1.33.4", "v1.23.6", 1)
	file, report := adopted(t, f)
	testenv.Contains(t, report, "warning: cp1, w1: the container runtime is Docker with dockershim")
	if unit := file.Spec.Adopted.Units["containerd"]; unit != "" {
		t.Errorf("the runtime's unit is %q", unit)
	}
}
