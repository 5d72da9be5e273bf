package packages

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestShellcheck(t *testing.T) {
	shelltest.Check(t, layout.Systemd().Script(surveyText+updateText))
}

// sandbox is a directory that testdata/host.sh has set up.
type sandbox struct {
	*testing.T
	dir string
}

func newSandbox(t *testing.T, manager string) sandbox {
	s := sandbox{t, t.TempDir()}
	testenv.Run(t, exec.Command("sh", "testdata/host.sh", s.dir, manager))
	return s
}

func (s sandbox) command(text string, args ...string) *exec.Cmd {
	cmd := exec.Command("sh", append([]string{"-c", text, "sh"}, args...)...)
	cmd.Dir, cmd.Env = s.dir, append(os.Environ(), "PATH="+s.dir+"/tools:"+os.Getenv("PATH"), "AT_KEPT="+s.dir+"/kept")
	return cmd
}

func (s sandbox) sh(text string) string { return string(testenv.Run(s.T, s.command(text))) }

// script runs survey.sh, followed by more.
func (s sandbox) script(more, version string) (State, error) {
	frames, confine := host.NewFrames(), strings.NewReplacer(" /etc/", " "+s.dir+"/etc/", "Timeout=60", "Timeout=0")
	out, err := s.command(frames.Shell()+confine.Replace(surveyText+more), version).Output()
	return parse(frames.Partial(out), version), err
}

// upAndDown follows an upgrade and its rollback. The command query prints the package's version.
func (s sandbox) upAndDown(query, prefix string) {
	if got := testenv.Must(s.script(updateText, "v1.34.3")); len(got.Other) != 1 || len(got.Stale) != 0 {
		s.Fatalf("before the binary is replaced: %+v", got)
	}
	for _, version := range []string{"v1.34.3", "v1.33.4"} {
		s.sh("cp kubelet-" + version + " bin/kubelet")
		testenv.Must(s.script(updateText, version))
		testenv.Contains(s.T, s.sh(query), prefix+version[1:])
		if got := testenv.Must(s.script("frame_end", version)); len(got.Other) > 0 {
			s.Errorf("after the update: %+v", got)
		}
	}
}

const dpkgStatus = `dpkg-query -W -f '${Status} ${Version}' kubelet`

func TestApt(t *testing.T) {
	testenv.Binary(t, "apt-get")
	newSandbox(t, "apt").upAndDown(dpkgStatus, "hold ok installed ")
}

func TestFailedUpdateChangesNothing(t *testing.T) {
	testenv.Binary(t, "apt-get")
	s := newSandbox(t, "apt")
	fails := func(why string) {
		if _, err := s.script(updateText, "v1.34.3"); err == nil {
			t.Fatalf("the update succeeded %s", why)
		}
		testenv.Contains(t, s.sh(dpkgStatus+"; cat etc/apt/sources.list.d/*"), "hold ok installed 1.33.4", "/v1.33/")
	}
	s.sh("cp kubelet-v1.34.3 bin/kubelet; mv core: away")
	fails("without a repository")
	s.sh("mv away core:")

	lock := testenv.Must(os.Create(s.dir + "/var/lib/dpkg/lock-frontend"))
	testenv.Check(t, syscall.FcntlFlock(lock.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK}))
	fails("without the lock")
	testenv.Check(t, lock.Close())

	s.sh("echo Nice=1 >>systemd/kubelet.service")
	fails("despite an edited unit")
	for _, quoted := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(testenv.Must(s.script("frame_end", "v1.34.3")).Fix, -1) {
		s.sh(quoted[1])
	}
	testenv.Contains(t, s.sh(dpkgStatus+"; cat systemd/kubelet.service"), "hold ok installed 1.34.3", "Nice=1")
}

// expiredKey is an apt-get whose copy of the repository's key has expired.
const expiredKey = `#!/bin/sh
case " $* " in
*" update "*) echo "W: GPG error: https://packages.example/core:/stable:/v1.34/deb InRelease: signatures were invalid: EXPKEYSIG 0123" ;;
*) echo "E: Version '1.34.3-*' for 'kubelet' was not found" ;;
esac
exit 100
`

func TestExpiredKeyIsExplained(t *testing.T) {
	testenv.Binary(t, "apt-get")
	const url = "https://packages.example/core:/stable:/v1.33/deb/"
	for file, source := range map[string]string{
		"k.list": "deb [signed-by=/keys/k.gpg] " + url + " /\n",
		"k.sources": "Types: deb\nURIs: https://other.example\nSuites: /\nSigned-By: /keys/other.gpg\n\n" +
			"Types: deb\nURIs: " + url + "\nSuites: /\nSigned-By: /keys/k.gpg\n",
	} {
		s := newSandbox(t, "apt")
		s.sh("cp kubelet-v1.34.3 bin/kubelet; rm etc/apt/sources.list.d/* tools/apt-get")
		testenv.WriteFile(t, s.dir+"/etc/apt/sources.list.d/"+file, source, 0o644)
		testenv.WriteFile(t, s.dir+"/tools/apt-get", expiredKey, 0o755)

		_, err := s.script(updateText, "v1.34.3")

		exit, failed := errors.AsType[*exec.ExitError](err)
		if !failed {
			t.Fatalf("%s: %v", file, err)
		}
		testenv.Contains(t, string(exit.Stderr), keyExpired)
		testenv.Contains(t, testenv.Must(s.script("frame_end", "v1.34.3")).refreshKey,
			"https://packages.example/core:/stable:/v1.34/deb/Release.key", "gpg --dearmor --yes -o /keys/k.gpg")
	}
}
