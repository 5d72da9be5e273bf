package service

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/testenv"
)

// A crash-looping service never counts as up, whenever it is observed. Nor does one that has only just started.
func TestUpAndLoops(t *testing.T) {
	const blocks = `Id=kube-scheduler.service
LoadState=loaded
ActiveState=%STATE%
SubState=%SUB%
UnitFileState=enabled
MainPID=7
NRestarts=%RESTARTS%
Result=success
ActiveEnterTimestampMonotonic=%SINCE%`
	for name, at := range map[string]struct {
		state, sub, restarts, since string
		up, loops                   bool
	}{
		"runs":                       {"active", "running", "0", "100000000", true, false},
		"has just begun":             {"active", "running", "0", "999500000", false, false},
		"restarted long ago":         {"active", "running", "3", "900000000", true, false},
		"restarted a moment ago":     {"active", "running", "3", "995000000", false, true},
		"waits for its next restart": {"activating", "auto-restart", "3", "995000000", false, true},
		"failed":                     {"failed", "failed", "0", "995000000", false, true},
		"stopped":                    {"inactive", "dead", "0", "995000000", false, false},
	} {
		block := strings.NewReplacer("%STATE%", at.state, "%SUB%", at.sub, "%RESTARTS%", at.restarts, "%SINCE%", at.since).Replace(blocks)
		s := Read(map[string]string{"units": block, "uptime": "1000.00 3000.00", "stamps": "/proc/7/environ:QUORATE_CONFIG=d1"},
			[]Watch{{Name: "kube-scheduler", Silent: true}})["kube-scheduler"]
		if s.Up != at.up || s.CrashLooping != at.loops || s.Read != "d1" || s.PID != 7 {
			t.Errorf("%s: %+v", name, s)
		}
	}
	// nginx is active before it listens.
	for output, up := range map[string]bool{"": false, "d1": true} {
		block := strings.NewReplacer("%STATE%", "active", "%SUB%", "running", "%RESTARTS%", "0", "%SINCE%", "999500000").Replace(blocks)
		s := Read(map[string]string{"units": block, "uptime": "1000.00 3000.00", "stamp kube-scheduler": output},
			[]Watch{{Name: "kube-scheduler", Stamp: "ask"}})
		if s["kube-scheduler"].Up != up {
			t.Errorf("it tells %q of its configuration: %+v", output, s)
		}
	}
	etcd := unitState{active: "activating", sub: "start", restarts: 1, since: time.Second}
	if !etcd.state(Watch{ServesStarting: true}).Up || etcd.state(Watch{}).Up {
		t.Error("a member that waits for its peers is what they wait for; who else starts does not serve yet")
	}
}

// TestProbeScript runs the real probe against a fake systemctl. Code after the probe can tell which services are up, and their stamps.
func TestProbeScript(t *testing.T) {
	dir := t.TempDir()
	const show = "#!/bin/sh\nprintf 'MainPID=0\\nId=etcd.service\\nLoadState=loaded\\nActiveState=activating\\nSubState=start\\n\\n" +
		"MainPID=0\\nId=nginx.service\\nLoadState=loaded\\nActiveState=active\\nSubState=running\\n\\nMainPID=0\\nId=kubelet.service\\n" +
		"LoadState=not-found\\nActiveState=inactive\\nSubState=dead\\n'\n"
	watched := []Watch{{Name: "etcd", ServesStarting: true}, {Name: "nginx", Stamp: "echo d2"}, {Name: "kubelet", Stamp: "echo none"}}
	frames := probed(t, dir, show, watched)
	if err := QueryFailure(frames); err != nil {
		t.Error(err)
	}
	if strings.TrimSpace(frames["more"]) != "etcd up\nnginx up\nnginx active" {
		t.Errorf("told:\n%s", frames["more"])
	}
	got := Read(frames, watched)
	if !got["etcd"].Up || !got["nginx"].Up || got["nginx"].Read != "d2" || got["kubelet"].Installed || got["kubelet"].Read != "" {
		t.Errorf("read %+v", got)
	}
}

// A process that exits while it is probed is not up. It has no stamp, so it would be restarted for an older configuration.
func TestExitDuringTheProbe(t *testing.T) {
	const show = "#!/bin/sh\nprintf 'MainPID=%d\\nId=etcd.service\\nLoadState=loaded\\nActiveState=active\\nSubState=running\\n'\n"
	process := exec.CommandContext(t.Context(), "sleep", "600")
	process.Env = []string{StampEnv + "=d1"}
	testenv.Check(t, process.Start())
	state := func() State {
		watched := []Watch{{Name: "etcd"}}
		return Read(probed(t, t.TempDir(), fmt.Sprintf(show, process.Process.Pid), watched), watched)["etcd"]
	}
	testenv.Until(t, time.Minute, "it is up", func() bool { s := state(); return s.Up && s.Read == "d1" })
	testenv.Check(t, process.Process.Kill())
	testenv.Until(t, time.Minute, "its zombie is not up", func() bool { return !state().Up })
	process.Wait()
	if s := state(); s.Up || s.CrashLooping {
		t.Errorf("after it was reaped: %+v", s)
	}
}

func TestUnreadableStatmIsNoExit(t *testing.T) {
	proc := t.TempDir()
	testenv.WriteFile(t, filepath.Join(proc, "environ"), "", 0o600)
	script := `frame() { :; }; environs="$0/environ $0/gone/environ"; ` + readStamps
	if got := testenv.Output(t, exec.Command("sh", "-c", script, proc)); string(got) != proc+"/gone\n" {
		t.Errorf("listed as exited: %q", got)
	}
}

// An unresponsive systemd is an error, not a host without services.
func TestUnasked(t *testing.T) {
	frames := probed(t, t.TempDir(), "#!/bin/sh\necho 'Failed to connect to bus: Connection refused' >&2; exit 1\n", []Watch{{Name: "etcd"}})
	if err := QueryFailure(frames); err == nil || err.Error() != "systemd does not respond: Failed to connect to bus: Connection refused" {
		t.Error(err)
	}
	dir := t.TempDir()
	once := "#!/bin/sh\n[ -e " + dir + "/asked ] || { : >" + dir + "/asked; exit 1; }\n" +
		"printf 'MainPID=0\nId=etcd.service\nLoadState=loaded\nActiveState=active\nSubState=running\n'\n"
	frames = probed(t, dir, once, []Watch{{Name: "etcd"}})
	if err := QueryFailure(frames); err != nil || !Read(frames, []Watch{{Name: "etcd"}})["etcd"].Installed {
		t.Errorf("%v: it answered the second time", err)
	}
}

// probed runs the probe with a fake systemctl in dir.
func probed(t *testing.T, dir, systemctl string, watched []Watch) map[string]string {
	t.Helper()
	testenv.WriteFile(t, filepath.Join(dir, "systemctl"), systemctl, 0o755)
	in := host.NewFrames()
	text := in.Shell() + ProbeScript(watched, "") +
		`frame "more"; for n in etcd nginx kubelet; do is_up $n && echo "$n up"; is_active $n && echo "$n active"; done; frame_end`
	cmd := exec.Command("sh", "-c", text)
	cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	out := testenv.Output(t, cmd)
	answer, err := in.Parse(out)
	if err != nil {
		t.Fatal(err)
	}
	frames := map[string]string{}
	for _, name := range answer.Names() {
		frames[name] = answer.Text(name)
	}
	return frames
}

// sshd passes the proxy settings in /etc/environment to every command, often without 127.0.0.1 in no_proxy. Local services must still be
// queried directly.
func TestAsksWithoutProxy(t *testing.T) {
	testenv.Binary(t, "curl")
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok") }))
	defer server.Close()
	proxy := "http://" + testenv.FreeAddress(t).String()
	ca := filepath.Join(t.TempDir(), "ca.crt")
	testenv.WriteFile(t, ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600)
	at := server.Listener.Addr().String()
	text := requestFunctions + "\nrequest r 10 https://" + at + "/readyz\nrequest_named name 10 " + ca + " " + at +
		" https://example.com/\nsend_requests\n" +
		`echo "$(response r) $(response name)"`
	for _, env := range [][]string{nil, {"https_proxy=" + proxy}, {"https_proxy=" + proxy, "no_proxy=192.0.2.11"}, {"ALL_PROXY=" + proxy}} {
		cmd := exec.Command("sh", "-c", text)
		cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "quorate_mark=MARK"}, env...)
		if out, err := cmd.Output(); err != nil || string(out) != "ok 200\n" {
			t.Errorf("with %q: %q, %v", env, out, err)
		}
	}
}

func TestOneEndIsNoLoop(t *testing.T) {
	for restarts, loops := range []bool{false, false, true} {
		s := unitState{load: "loaded", active: "activating", sub: "auto-restart", restarts: restarts}.state(Watch{})
		if output := s.Crash(); !s.CrashLooping || strings.Contains(output, "loop") != loops {
			t.Errorf("after %d restarts it %s: %+v", restarts, output, s)
		}
	}
}
