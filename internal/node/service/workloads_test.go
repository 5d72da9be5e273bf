package service

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestIsWorkload(t *testing.T) {
	const (
		hash  = "89f4f2cb511c3b0b7e5272cff5ec37bf"
		uid   = "9692aa0e-748e-11e8-8dfa-76d458035df6"
		outer = "/kubepods/pod11111111-748e-11e8-8dfa-76d458035df6/c"
	)
	slice := "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod"
	for name, c := range map[string]struct {
		name, cgroup, manifest string
		isolated, want         bool
	}{
		"a unit":                         {cgroup: "/system.slice/etcd.service"},
		"a static pod":                   {cgroup: slice + hash + ".slice/c.scope"},
		"a static pod with cgroupfs":     {cgroup: "/kubepods/burstable/pod" + hash + "/c"},
		"a static pod that sets its UID": {cgroup: "/kubepods/pod" + uid + "/c", manifest: "metadata: {uid: " + uid + "}"},
		"a unit on a host that is a pod": {cgroup: outer + "/system.slice/etcd.service"},
		"kube-proxy's DaemonSet":         {cgroup: "/kubepods/pod" + uid + "/c", name: "kube-proxy"},
		"a pod on the host's network":    {cgroup: slice + strings.ReplaceAll(uid, "-", "_") + ".slice/c.scope", want: true},
		"the same with cgroupfs":         {cgroup: "/kubepods/pod" + uid + "/c", want: true},
		"a pod on a host that is a pod":  {cgroup: outer + "/kubepods/pod" + uid + "/c", want: true},
		"a container outside Kubernetes": {cgroup: "/system.slice/docker-c.scope", isolated: true, want: true},
	} {
		root := t.TempDir()
		for file, text := range map[string]string{"proc/self/ns/net": "", "proc/7/ns/other": "", "proc/1/cgroup": "0::" + outer + "\n",
			"proc/7/cgroup": "1:rdma:/\n0::" + c.cgroup + "\n", "manifests/etcd.yaml": c.manifest} {
			testenv.CreateFile(t, root+"/"+file, text, 0o600)
		}
		net := map[bool]string{false: "../../self/ns/net", true: "other"}[c.isolated]
		if err := os.Symlink(net, root+"/proc/7/ns/net"); err != nil {
			t.Fatal(err)
		}
		text := "AT_MANIFESTS=manifests\n" + strings.ReplaceAll(Workloads, "/proc/", "proc/") + `if is_workload 7 "$0"; then echo workload; fi`
		cmd := exec.Command("sh", "-euc", text, cmp.Or(c.name, "etcd"))
		cmd.Dir = root
		if got := len(testenv.Output(t, cmd)) > 0; got != c.want {
			t.Errorf("%s: is_workload is %v", name, got)
		}
	}
}

// systemd-run would expand variables in braces, and the text is quoted with single quotes.
func TestWorkloadsSurviveSystemdRun(t *testing.T) {
	if text := Workloads + freeKubelet + podRetry; strings.Contains(text, "${") || strings.Contains(text, "'") {
		t.Error("workloads.sh, freekubelet.sh or podretry.sh contains ${ or a single quote")
	}
}

// The maintenance timer runs this text by itself, so it must define what it calls.
func TestRestartIfRunningEndsAPod(t *testing.T) {
	process := exec.Command("sleep", "60")
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	testenv.WriteFile(t, dir+"/pidof", fmt.Sprintln("#!/bin/sh\necho", process.Process.Pid), 0o755)
	cmd := exec.Command("sh", "-ec", unstamped().RestartIfRunning())
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	testenv.Run(t, cmd)
	if err := process.Wait(); err == nil {
		t.Error("the process ran to its end")
	}
}
