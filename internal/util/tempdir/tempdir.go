// Package tempdir creates private temporary directories that are removed even if quorate is killed.
package tempdir

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
)

// Dir is a directory and a process group. Its watchdog removes both when quorate exits, for any reason.
type Dir struct {
	Path string

	watchdog *exec.Cmd
	alive    io.Closer
	commands atomic.Bool
}

const watchdogScript = `trap '' TERM; read -r _; kill -TERM 0; rm -rf "$1"; sleep 0.3; rm -rf "$1"; kill -KILL 0`

// New creates a directory under $TMPDIR.
func New() (d *Dir, err error) {
	d = &Dir{}
	if d.Path, err = os.MkdirTemp("", "quorate-restore-"); err != nil {
		return nil, err
	}
	d.watchdog = exec.Command("sh", "-c", watchdogScript, "quorate-restore", d.Path)
	d.watchdog.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if d.alive, err = d.watchdog.StdinPipe(); err == nil {
		err = d.watchdog.Start()
	}
	if err != nil {
		return nil, errors.Join(err, os.Remove(d.Path))
	}
	return d, nil
}

// Command returns a command that runs in the directory, and ends with it.
func (d *Dir) Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	d.commands.Store(true)
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.SysProcAttr = d.Path, &syscall.SysProcAttr{Setpgid: true, Pgid: d.watchdog.Process.Pid}
	return cmd
}

// Close ends the commands and removes the directory.
func (d *Dir) Close() {
	if !d.commands.Load() && os.RemoveAll(d.Path) == nil {
		_ = d.watchdog.Process.Kill() // it has nothing to wait for
	}
	d.alive.Close()
	_ = d.watchdog.Wait() // it kills itself with the others
}
