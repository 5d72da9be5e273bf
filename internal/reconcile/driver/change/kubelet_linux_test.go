package change

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/testenv"
)

// fakeKubelet runs only if its configuration says "good". With "cut", the script is killed. With "late", it exits after 30 s.
const fakeKubelet = `set -eu
AT_RUN=$PWD/run AT_STAGE=$PWD/stage AT_KEPT=$PWD/kept AT_KUBELET_EDITED=$PWD/edited AT_KUBELET_ROLLBACK=$PWD/rollback UNIT_KUBELET=kubelet
systemctl() { [ "$1" != show ] || echo "MainPID=$(grep -c good config)"; }
timeout() { shift; "$@"; }
journalctl() { echo "Error: invalid"; }
ss() { echo pid=1,; }
sync() { :; }
slept=0
sleep() { ! grep -q cut config || kill -9 $$; slept=$((slept + 1)); [ $slept != 30 ] || sed -i '/late/d' config; quorate; }
rm -rf run
quorate() {
	if grep -q harmful config; then
		touch run/kubelet-trial/rejected
		[ $slept = 1 ] || exit 7
	elif [ -e run/kubelet-trial/up ] && ! grep -q unattended config; then
		touch run/kubelet-trial/accepted
	fi
}
[ $# = 0 ] || { mkdir -p "stage/kubelet-settings$PWD"; echo "$1" >"stage/kubelet-settings$PWD/config"; set -- "$PWD/config"; }
`

func TestKubeletSettingsAreRolledBack(t *testing.T) {
	dir := t.TempDir()
	testenv.WriteFile(t, filepath.Join(dir, "config"), []byte("good\n"), 0o600)
	try := func(code int, want string, args ...string) {
		t.Helper()
		cmd := exec.Command("sh", append([]string{"-c", fakeKubelet + kubeletTrial(model.KubeletSettings{}) + kubeletScript, "sh"}, args...)...)
		cmd.Dir = dir
		out, _ := cmd.CombinedOutput()
		_, err := os.Stat(filepath.Join(dir, "rollback"))
		got := string(testenv.ReadFile(t, filepath.Join(dir, "config")))
		if got != want+"\n" || cmd.ProcessState.ExitCode() != code || (err == nil) != (want == "cut") {
			t.Fatalf("%v: %s, configuration %q, %v\n%s", args, cmd.ProcessState, got, err, out)
		}
	}
	try(1, "good", "bad")
	try(1, "good", "good until late")
	try(1, "good", "good but harmful")
	try(1, "good", "good but unattended")
	try(-1, "cut", "cut")
	try(0, "good")
	try(0, "good too", "good too")
}

func TestNewKubeletFlagsGoIntoKubeadmsFile(t *testing.T) {
	const text = "[Service]\nEnvironmentFile=/flags\nExecStart=/bin/kubelet $KUBELET_KUBEADM_ARGS\n"
	w := service.Written{Files: []edit.File{{Path: "/kubelet.service", Text: text}},
		Env: []edit.File{{Path: "/flags", Text: "KUBELET_KUBEADM_ARGS=\"--max-pods=7\"\n"}}}
	unit := remote.Unit{Unit: testenv.Must(w.Unit("kubelet")), Written: w, BinaryName: "kubelet"}
	got := testenv.Must(withKubeletFlags(unit, map[string]spec.Values{"v": {"3"}, "max-pods": nil}))
	if got.Files()[0].Text != text || !got.Flags().Equal(edit.ReadArguments([]string{"--v=3"})) {
		t.Errorf("%q", got.Files())
	}
}
