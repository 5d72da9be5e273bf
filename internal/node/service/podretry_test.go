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
		pod        = "pod89f4f2cb511c3b0b7e5272cff5ec37bf"
		slice      = "kubepods.slice/kubepods-burstable.slice/kubepods-burstable-" + pod + ".slice"
		terminates = `rmdir "$CGROUP"; : >pids`
		readded    = "etcd.yaml .etcd.yaml.quorate\n.etcd.yaml.quorate etcd.yaml\n"
	)
	for name, c := range map[string]struct{ cgroup, meanwhile, want string }{
		"the systemd cgroup driver": {slice, terminates, readded},
		"cgroupfs, with cgroup v1":  {"pids/kubepods/burstable/" + pod, terminates, readded},
		"the new pod is running":    {slice, `rmdir "$CGROUP"`, ""},
		"the old pod stays":         {slice, `: >pids`, ""},
		"no pod":                    {"system.slice/etcd.service", terminates, ""},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			cgroup, manifest := filepath.Join(root, "cgroup", c.cgroup), root+"/manifests/etcd.yaml"
			testenv.Check(t, os.MkdirAll(cgroup, 0o700))
			for file, text := range map[string]string{
				"proc/7/cgroup": "0::/" + c.cgroup + "/c\n", "pids": "7\n", "moves": "", "manifests/etcd.yaml": "kind: Pod\n",
				"bin/pidof":       "#!/bin/sh\ncat pids",
				"bin/sleep":       "#!/bin/sh\n[ ! -d \"$CGROUP\" ] || { " + c.meanwhile + "; }",
				"bin/systemd-run": "#!/bin/sh\nshift 3; \"$@\"",
				"bin/mv":          "#!/bin/sh\necho \"$@\" >>../moves; exec /bin/mv \"$@\"",
			} {
				testenv.CreateFile(t, root+"/"+file, text, 0o700)
			}
			script := StaticPods{Manifests: "manifests"}.RetryWhenTerminated()
			cmd := exec.Command("sh", "-euc", strings.NewReplacer("/proc/", "proc/", "/sys/fs/", "").Replace(script), "sh", "etcd")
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
