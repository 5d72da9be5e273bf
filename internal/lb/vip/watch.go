package vip

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sys/unix"
)

// GuardFlag is the argument that runs the binary as a watchdog. Its connection is descriptor GuardFD.
const (
	GuardFlag = "-guard"
	GuardFD   = 3
)

// watched is this process's connection to its watchdog.
type watched struct {
	cmd   *exec.Cmd
	conn  net.Conn
	fired chan struct{} // the watchdog has removed the addresses
	gone  chan struct{} // closed when the watchdog has exited
}

// startGuard starts a watchdog from this process's own binary, even if the file has since been replaced.
func startGuard(output *os.File) (*watched, error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("create a connection for the watchdog: %w", err)
	}
	ours, theirs := os.NewFile(uintptr(pair[0]), "guard"), os.NewFile(uintptr(pair[1]), "watched")
	defer ours.Close()
	defer theirs.Close()
	w := &watched{fired: make(chan struct{}, 1), gone: make(chan struct{})}
	if w.conn, err = net.FileConn(ours); err != nil {
		return nil, fmt.Errorf("create a connection for the watchdog: %w", err)
	}
	w.cmd = exec.Command("/proc/self/exe", GuardFlag)
	w.cmd.Stderr, w.cmd.ExtraFiles = output, []*os.File{theirs}
	w.cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "NOTIFY_SOCKET=")
	if err := w.cmd.Start(); err != nil {
		w.conn.Close()
		return nil, fmt.Errorf("start the watchdog: %w", err)
	}
	go w.listen()
	return w, nil
}

func (w *watched) listen() {
	b := make([]byte, 64)
	for {
		n, err := w.conn.Read(b)
		if err != nil {
			break
		}
		if n > 0 {
			select {
			case w.fired <- struct{}{}:
			default:
			}
		}
	}
	_ = w.cmd.Wait()
	close(w.gone)
}

// tell writes without blocking. A watchdog that does not read is hung, and is killed.
func (w *watched) tell(text []byte) error {
	_ = w.conn.SetWriteDeadline(time.Now().Add(20 * time.Millisecond))
	_, err := w.conn.Write(text)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		_ = w.cmd.Process.Kill()
	}
	return err
}

func (w *watched) beat() error { return w.tell([]byte{'\n'}) }

func (w *watched) order(o order) error {
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return w.tell(append(text, '\n'))
}

// dismiss stops the watchdog without removing the addresses.
func (w *watched) dismiss() {
	_ = w.order(order{Free: true})
	w.conn.Close()
}
