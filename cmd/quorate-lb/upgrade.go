package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/lb/config"
)

// readyFD is the environment variable with the descriptor on which a new process reports that it accepts connections. The old
// process then pauses and replies with a JSON line that lists its virtual IPs. The new one takes them over and confirms with one
// more byte.
const readyFD = "QUORATE_LB_READY_FD"

const (
	// upgradeTimeout is how long a new process may take to start accepting.
	upgradeTimeout = 30 * time.Second
	// handOverTimeout limits the handover of virtual IPs between two processes.
	handOverTimeout = 3 * time.Second
)

// upgrade starts the binary again with the same arguments, and reports whether the new process accepts connections. If so, this
// one should drain.
func (d *daemon) upgrade() bool {
	cmd, conn, err := d.successor()
	if err != nil {
		d.log.Error("the new process did not start; this one keeps running", "error", err)
		return false
	}
	defer conn.Close()
	go func() { _ = cmd.Wait() }()
	_ = conn.SetDeadline(time.Now().Add(upgradeTimeout))
	if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
		d.log.Error("the new process never started accepting connections; this one keeps running", "pid", cmd.Process.Pid, "error", err)
		_ = cmd.Process.Kill()
		return false
	}
	if err := d.handOver(conn); err != nil {
		d.log.Error("the new process did not take over the virtual IPs; this one keeps running", "pid", cmd.Process.Pid, "error", err)
		_ = cmd.Process.Kill()
		d.vips.Resume()
		return false
	}
	d.log.Info("a new process has taken over", "pid", cmd.Process.Pid)
	d.replaced = true
	return true
}

// successor starts the new process, and returns the connection to it.
func (d *daemon) successor() (*exec.Cmd, net.Conn, error) {
	program, err := exec.LookPath(os.Args[0])
	if err == nil {
		program, err = filepath.Abs(program)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("find the executable: %w", err)
	}
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("create a connection for the new process: %w", err)
	}
	ours, theirs := os.NewFile(uintptr(pair[0]), "new process"), os.NewFile(uintptr(pair[1]), "old process")
	defer ours.Close()
	defer theirs.Close()
	conn, err := net.FileConn(ours)
	if err != nil {
		return nil, nil, fmt.Errorf("create a connection for the new process: %w", err)
	}
	cmd := exec.Command(program, os.Args[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = os.Stdout, os.Stderr, []*os.File{theirs}
	for _, e := range os.Environ() {
		// systemd's watchdog follows the main process, so drop the old PID.
		if !strings.HasPrefix(e, readyFD+"=") && !strings.HasPrefix(e, "WATCHDOG_PID=") {
			cmd.Env = append(cmd.Env, e)
		}
	}
	cmd.Env = append(cmd.Env, readyFD+"=3")
	if err := cmd.Start(); err != nil {
		conn.Close()
		return nil, nil, err
	}
	return cmd, conn, nil
}

// handOver passes the virtual IPs to the new process, so that exactly one process manages them at any time.
func (d *daemon) handOver(conn net.Conn) error {
	held := d.vips.Pause()
	text, err := json.Marshal(held)
	if err != nil {
		return err
	}
	_ = conn.SetDeadline(time.Now().Add(handOverTimeout))
	_, err = conn.Write(append(text, '\n'))
	if err == nil {
		_, err = io.ReadFull(conn, make([]byte, 1))
	}
	if err != nil && len(held) > 0 {
		return err // a version without virtual IP support does not reply
	}
	d.vips.Detach()
	return nil
}

// predecessor is the process being replaced. The zero value means that there is none.
type predecessor struct{ conn net.Conn }

// notifyParent notifies the process being replaced, if any, that this one accepts connections. It returns the virtual IPs that the old
// process holds.
func notifyParent(log *slog.Logger) (p predecessor, held []config.VIP) {
	fd, err := strconv.Atoi(os.Getenv(readyFD))
	if err != nil {
		return p, nil
	}
	os.Unsetenv(readyFD)
	file := os.NewFile(uintptr(fd), "ready")
	defer file.Close()
	if _, err := file.Write([]byte{1}); err != nil {
		log.Warn("could not notify the old process", "error", err)
		return p, nil
	}
	if p.conn, err = net.FileConn(file); err != nil {
		return predecessor{}, nil // a pipe, from a version without virtual IP support
	}
	_ = p.conn.SetDeadline(time.Now().Add(handOverTimeout))
	text, err := bufio.NewReader(p.conn).ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(text, &held)
	}
	if err != nil {
		log.Warn("the old process did not report which virtual IPs it holds", "error", err)
	}
	return p, held
}

// took confirms that this process now manages the virtual IPs.
func (p predecessor) took() {
	if p.conn != nil {
		_, _ = p.conn.Write([]byte{1})
		p.conn.Close()
	}
}

func inode(info fs.FileInfo) uint64 {
	if s, is := info.Sys().(*syscall.Stat_t); is {
		return s.Ino
	}
	return 0
}
