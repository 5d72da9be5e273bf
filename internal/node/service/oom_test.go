package service

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestOOMScoreChangesTheUnitButNotTheStamp(t *testing.T) {
	before := UnitService("etcd", Unit{Exec: "/bin/etcd"}, nil)
	after := before
	after.OOMScore = -997
	sums := func(s Service) map[string]string {
		return map[string]string{s.Path(): host.Sum(s.Rendered()[0].Content)}
	}
	if before.Stamp() != after.Stamp() || !strings.Contains(string(after.Rendered()[0].Content), "\nOOMScoreAdjust=-997\n") {
		t.Errorf("stamps %s and %s:\n%s", before.Stamp(), after.Stamp(), after.Rendered()[0].Content)
	}
	if !after.LacksOnlyOOMScore(sums(before)) || after.LacksOnlyOOMScore(sums(after)) || before.LacksOnlyOOMScore(sums(before)) {
		t.Error("only a unit without its score lacks one")
	}
}

// The scores are positive here, because lowering one needs a capability.
func TestAdjustOOMScores(t *testing.T) {
	if own, _ := os.ReadFile("/proc/self/oom_score_adj"); string(own) != "0\n" {
		testenv.Missing(t, "to run with the OOM score adjustment 0")
	}
	at := layout.Systemd()
	at.Bin = t.TempDir()
	score := func(pid int) string { return fmt.Sprintf("/proc/%d/oom_score_adj", pid) }
	var pids []int
	for range 2 {
		sleep := exec.CommandContext(t.Context(), "sleep", "600")
		testenv.Start(t, sleep)
		pids = append(pids, sleep.Process.Pid)
	}
	systemctl := fmt.Sprintf("#!/bin/sh\ncase $4 in containerd.*) echo %d ;; etcd.*) echo %d ;; *) echo 0 ;; esac\n", pids[0], pids[1])
	for path, text := range map[string]string{at.Bin + "/systemctl": systemctl, at.Bin + "/crictl": "#!/bin/sh\nexit 1\n",
		score(pids[1]): "300"} {
		testenv.WriteFile(t, path, text, 0o755)
	}
	t.Setenv("PATH", at.Bin+":"+os.Getenv("PATH"))
	testenv.Run(t, exec.Command("sh", "-c", at.Script(oomText), "sh", "stopped", "400", "containerd", "500", "etcd", "600"))
	for i, want := range []string{"500\n", "300\n"} {
		if got, _ := os.ReadFile(score(pids[i])); string(got) != want {
			t.Errorf("process %d has the score %q, want %q", i, got, want)
		}
	}
}
