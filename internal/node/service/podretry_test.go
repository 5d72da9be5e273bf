package service

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

func TestRetryWhenTerminated(t *testing.T) {
	const (
		hash       = "89f4f2cb511c3b0b7e5272cff5ec37bf"
		uid        = "9692aa0e-748e-11e8-8dfa-76d458035df6"
		slice      = "kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod" + hash + ".slice"
		terminates = `rmdir "$CGROUP"; : >pids`
		readded    = "etcd.yaml .etcd.yaml.quorate\n.etcd.yaml.quorate etcd.yaml\n"
	)
	for name, c := range map[string]struct{ uid, cgroup, meanwhile, want string }{
		"the systemd cgroup driver": {hash, slice, terminates, readded},
		"cgroupfs, with cgroup v1":  {hash, "pids/kubepods/burstable/pod" + hash, terminates, readded},
		"the new pod is running":    {hash, slice, `rmdir "$CGROUP"`, ""},
		"the old pod stays":         {hash, slice, `: >pids`, ""},
		"logs of a pod that ended":  {hash, "kubepods.slice", terminates, ""},
		"a workload":                {uid, "kubepods/pod" + uid, terminates, ""},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			cgroup, manifest := filepath.Join(root, "cgroup", c.cgroup), root+"/manifests/etcd.yaml"
			testenv.Check(t, os.MkdirAll(cgroup, 0o700))
			for file, text := range map[string]string{
				"pods/kube-system_etcd-cp1_" + c.uid + "/etcd/0.log": "",

				"pids": "7\n", "proc/7/cgroup": "", "moves": "", "manifests/etcd.yaml": "kind: Pod\n",
				"bin/pidof":       "#!/bin/sh\ncat pids",
				"bin/sleep":       "#!/bin/sh\n[ ! -d \"$CGROUP\" ] || { " + c.meanwhile + "; }",
				"bin/systemd-run": "#!/bin/sh\nshift; \"$@\"",
				"bin/mv":          "#!/bin/sh\necho \"$@\" >>../moves; exec /bin/mv \"$@\"",
			} {
				testenv.CreateFile(t, root+"/"+file, text, 0o700)
			}
			script := StaticPods{Manifests: "manifests"}.RetryWhenTerminated()
			cmd := exec.Command("sh", "-euc", strings.NewReplacer("/proc/", "proc/", "/sys/fs/", "", "/var/log/", "").Replace(script), "sh", "etcd")
			cmd.Dir, cmd.Env = root, append(os.Environ(), "PATH="+root+"/bin:"+os.Getenv("PATH"), "CGROUP="+cgroup)
			testenv.Run(t, cmd)
			if got := string(testenv.ReadFile(t, root+"/moves")); got != c.want {
				t.Errorf("renamed %q, want %q", got, c.want)
			}
			if left, _ := os.ReadDir(filepath.Dir(manifest)); len(left) != 1 || string(testenv.ReadFile(t, manifest)) != "kind: Pod\n" {
				t.Errorf("the directory holds %v", left)
			}
		})
	}
}
