package driver_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/testenv"
)

// sandbox is a host whose scripts really run, in a root directory and namespaces of their own. It has this machine's /usr, read-only, and
// the stand-ins in testdata/commands.
type sandbox struct {
	host.Host  // the methods that no driver may call
	t          *testing.T
	name, root string
	pid        int // of the process that holds the namespaces
	log        *recording
	// calls counts the calls that can change the host. The one with the number dieAfter takes effect, but it and all later ones fail.
	calls, dieAfter int
}

const enterSandbox = `set -e; mount --make-rprivate /; cd "$1"
mkdir -p usr local proc dev tmp etc/alternatives; : >dev/null
for d in bin sbin lib lib64; do ln -s usr/$d $d; done
mount -n -o bind,ro /usr usr; mount -n --bind local usr/local; mount -n -o bind,ro /etc/alternatives etc/alternatives
mount -n --bind /dev/null dev/null; mount -n -t proc -o ro proc proc
exec chroot . sh -c 'echo ready; read -r _'`

func newSandbox(t *testing.T, name string, log *recording) *sandbox {
	t.Helper()
	testenv.Root(t)
	s := &sandbox{t: t, name: name, root: t.TempDir(), log: log}
	s.put("/etc/passwd", "root:x:0:0::/:/bin/sh\n")
	s.put("/etc/group", "root:x:0:\n")
	for _, f := range testenv.Must(os.ReadDir("testdata/commands")) {
		s.install("/commands/"+f.Name(), string(testenv.ReadFile(t, "testdata/commands/"+f.Name())))
	}
	for name := range strings.FieldsSeq("chown curl ip nft nginx sleep sync systemd-analyze systemd-run useradd") {
		s.install("/commands/"+name, "#!/bin/sh\n")
	}
	return s
}

func (s *sandbox) start() {
	cmd := exec.Command("sh", "-c", enterSandbox, "sh", s.root)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET}
	in, out := testenv.Must(cmd.StdinPipe()), testenv.Must(cmd.StdoutPipe())
	cmd.Stderr = cmd.Stdout
	testenv.Check(s.t, cmd.Start())
	s.t.Cleanup(func() { in.Close(); _ = cmd.Wait() }) // its read fails
	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "ready\n" {
		s.t.Fatalf("create the sandbox: %s", line)
	}
	s.pid = cmd.Process.Pid
}

func (s *sandbox) put(path, text string)     { testenv.CreateFile(s.t, s.root+path, text, 0o600) }
func (s *sandbox) install(path, text string) { testenv.CreateFile(s.t, s.root+path, text, 0o700) }
func (s *sandbox) Name() string              { return s.name }

func (s *sandbox) change(do func() error) (err error) {
	if s.calls++; s.dieAfter == 0 || s.calls <= s.dieAfter {
		err = do()
	}
	if s.dieAfter > 0 && s.calls >= s.dieAfter {
		return host.ErrUnreachable
	}
	return err
}

func (s *sandbox) Run(ctx context.Context, c host.Cmd) (res host.Result, err error) {
	if s.pid == 0 {
		s.start()
	}
	var stdin []byte
	if c.Stdin != nil {
		stdin = testenv.Must(io.ReadAll(c.Stdin))
	}
	s.log.command(s.name, c, stdin)
	err = s.change(func() (err error) {
		enter := []string{"nsenter", "-t", strconv.Itoa(s.pid), "-m", "-n", "-p", "-r", "-w", "env", "-i", "PATH=/commands:/usr/bin:/usr/sbin"}
		res, err = host.Local(s.name).Run(ctx, host.Cmd{Args: append(enter, c.Args...), Stdin: bytes.NewReader(stdin)})
		return err
	})
	return res, err
}

func (s *sandbox) ReadFile(_ context.Context, path string) ([]byte, error) {
	s.log.printf("%s: read %s", s.name, path)
	return os.ReadFile(s.root + path)
}

func (s *sandbox) WriteFiles(_ context.Context, files []host.File) ([]string, error) {
	s.log.files(s.name, files)
	return make([]string, len(files)), s.change(func() error {
		for _, f := range files {
			if old, err := os.ReadFile(s.root + f.Path); err == nil && !f.NoBackup {
				s.put(filepath.Join(layout.Quorate().Kept, strconv.Itoa(s.calls), f.Path), string(old))
			}
			mode := fs.FileMode(f.Perm())
			testenv.Check(s.t, os.Chmod(testenv.CreateFile(s.t, s.root+f.Path, f.Content, mode), mode))
		}
		return nil
	})
}

var pemBody = regexp.MustCompile(`(?m)^(-----BEGIN .*\n)[^-]*`)

// withoutKeys removes what differs each time that a certificate is issued.
func withoutKeys(text []byte) string { return pemBody.ReplaceAllString(string(text), "$1") }

// state returns the mode and content of every file, except for backups and temporary files.
func (s *sandbox) state() map[string]string {
	own, all := layout.Quorate(), map[string]string{}
	testenv.Check(s.t, filepath.Walk(s.root, func(file string, info fs.FileInfo, err error) error {
		switch path := strings.TrimPrefix(file, s.root); {
		case err != nil:
			return err
		case path == own.Kept || path == own.Stage || path == "/dev":
			return filepath.SkipDir
		case info.IsDir() || filepath.Dir(path) == "/":
		case info.Mode().IsRegular():
			all[path] = fmt.Sprintln(info.Mode()) + withoutKeys(testenv.ReadFile(s.t, file))
		default:
			all[path] = "link to " + testenv.Must(os.Readlink(file))
		}
		return nil
	}))
	return all
}

func (s *sandbox) move(from, to string) {
	testenv.Check(s.t, os.MkdirAll(filepath.Dir(s.root+to), 0o700), os.Rename(s.root+from, s.root+to))
}

// hasBackup reports whether a file was backed up with the content that it had in an earlier state.
func (s *sandbox) hasBackup(path, state string) bool {
	_, text, _ := strings.Cut(state, "\n")
	backups := testenv.Must(filepath.Glob(s.root + layout.Quorate().Kept + "/*" + path))
	return slices.ContainsFunc(backups, func(b string) bool { return withoutKeys(testenv.ReadFile(s.t, b)) == text })
}
