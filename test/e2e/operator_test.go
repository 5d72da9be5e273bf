//go:build lab

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/util/testenv"
	"quorate.dev/quorate/internal/util/wait"
)

const (
	operatorID   = "4242"
	sudoPassword = "correct horse"
	// operatorLimit is for one command over the slow link.
	operatorLimit = 20 * time.Minute
)

// operator is a person who is not root, and types commands into a terminal.
type operator struct {
	home      string
	namespace string        // of the network; "" for this machine's
	reads     time.Duration // how long they take to check a host key
	asked     int           // how often the last command has asked for sudo's password
	killWhen  func() bool   // if it is set, commands are killed as soon as it returns true
}

// newOperator makes a home directory, and gives it the artifacts that are stored here.
func newOperator(t *testing.T) *operator {
	o := &operator{home: testenv.Must(os.MkdirTemp("", "quorate-e2e-home-"))}
	t.Cleanup(func() { testenv.Check(t, os.RemoveAll(o.home)) })

	sh(t, o.home, `set -e; mkdir -p .ssh .local/bin .cache/quorate
cp -al "$0/quorate/store" .cache/quorate; cp -a "$0/quorate/index" .cache/quorate
{ cat /etc/passwd; echo "alice:x:$1:$1::$PWD:/bin/sh"; } >passwd`, testenv.Must(os.UserCacheDir()), operatorID)
	return o
}

// own gives the home directory to the operator, except for the artifacts, which are hard links.
func (o *operator) own(t *testing.T) {
	sh(t, o.home, `find . \( -type d -o ! -path './.cache/quorate/store/*' \) -exec chown -h "$0:$0" {} +`, operatorID)
}

// command runs as the operator, whose account exists only in its own mount namespace.
func (o *operator) command(ctx context.Context, args ...string) *exec.Cmd {
	argv := []string{"unshare", "--mount", "sh", "-c",
		`mount --bind passwd /etc/passwd && exec setpriv --reuid "$0" --regid "$0" --clear-groups "$@"`, operatorID}
	if o.namespace != "" {
		argv = append([]string{"ip", "netns", "exec", o.namespace}, argv...)
	}

	cmd := exec.CommandContext(ctx, argv[0], append(argv[1:], args...)...)
	cmd.Dir = o.home
	cmd.Env = []string{"HOME=" + o.home, "PATH=" + filepath.Join(o.home, ".local/bin") + ":/usr/sbin:/usr/bin:/bin", "TERM=dumb", "NO_COLOR=1"}
	return cmd
}

// types runs a quorate command in a terminal, and answers its questions.
func (o *operator) types(t *testing.T, line string) result {
	t.Helper()
	o.own(t)
	ctx, cancel := context.WithTimeout(t.Context(), operatorLimit)
	defer cancel()

	keyboard, terminal := openTerminal(t)
	defer keyboard.Close()
	cmd := o.command(ctx, strings.Fields("quorate "+line)...)
	cmd.Stdin = terminal
	cmd.Stdout = terminal
	cmd.Stderr = terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}

	begun := time.Now()
	testenv.Check(t, cmd.Start(), terminal.Close())
	shown := make(chan string)
	go func() { shown <- o.answer(keyboard) }()
	if isDue := o.killWhen; isDue != nil {
		go func() {
			for !isDue() && wait.Sleep(ctx, 100*time.Millisecond) {
			}
			cancel()
		}()
	}
	_ = cmd.Wait() // the result has the exit code

	r := result{argv: strings.Fields(line), code: cmd.ProcessState.ExitCode(), took: time.Since(begun)}
	r.out = <-shown
	lastRun = r
	keepEvidence("quorate.log", "== %s %s\n%s\n", begun.UTC().Format(time.TimeOnly), r, r.out)
	t.Log(r)
	if strings.Contains(r.out, sudoPassword) {
		t.Errorf("%s has shown the password", r)
	}
	return r
}

// answer reads the screen until the command has exited, and returns all that it has shown.
func (o *operator) answer(keyboard *os.File) string {
	var screen strings.Builder
	o.asked = 0
	for chunk := make([]byte, 4096); ; {
		n, err := keyboard.Read(chunk)
		screen.Write(chunk[:n])
		if err != nil {
			return strings.ReplaceAll(screen.String(), "\r", "")
		}

		text := screen.String()
		switch line := text[strings.LastIndexByte(text, '\n')+1:]; {
		case strings.HasSuffix(line, "Accept it? [y/N] "):
			time.Sleep(o.reads)
			fmt.Fprint(keyboard, "y\n")
		case strings.HasSuffix(line, "[y/N] "):
			fmt.Fprint(keyboard, "y\n")
		case strings.Contains(line, "[sudo] password") && strings.HasSuffix(line, ": "):
			o.asked++
			fmt.Fprint(keyboard, sudoPassword+"\r")
		}
	}
}

func openTerminal(t *testing.T) (keyboard, terminal *os.File) {
	fd := testenv.Must(unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC, 0))
	testenv.Check(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	name := "/dev/pts/" + strconv.Itoa(testenv.Must(unix.IoctlGetInt(fd, unix.TIOCGPTN)))
	return os.NewFile(uintptr(fd), "keyboard"), testenv.Must(os.OpenFile(name, os.O_RDWR|unix.O_NOCTTY, 0))
}
