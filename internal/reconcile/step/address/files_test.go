package address

import (
	"os/exec"
	"regexp"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/render/clone"
)

func TestFileWithASpaceInItsName(t *testing.T) {
	const at = "/etc/kubernetes/admin (copy).conf"
	h := hosttest.New("cp1")
	h.Put(at, "server: https://10.0.0.1:6443")
	e := remote.Env{Host: h, Goal: &goal.Goal{File: &spec.Cluster{}, Layout: layout.Kubeadm()}}
	m := clone.Moves{Own: clone.Move{From: []string{"10.0.0.1"}, To: "10.0.0.2", Server: true}}
	files, _, err := withNewAddresses(t.Context(), e, m, "- 600 0:0 "+at+"\n")
	if err != nil || len(files) != 1 || files[0].Path != at || files[0].Mode != 0o600 {
		t.Errorf("%v: %v", files, err)
	}
}

// An owner may have no name, as in a file from an archive. stat then prints UNKNOWN, which chown rejects.
func TestOwnersAreListedByID(t *testing.T) {
	out, err := exec.Command("sh", "-c", moveScript+"echo - move.sh | existing").Output()
	if err != nil || !regexp.MustCompile(`^- \d+ \d+:\d+ move.sh`).Match(out) {
		t.Errorf("%q: %v", out, err)
	}
}
