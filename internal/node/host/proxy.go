package host

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"sync"
	"time"
)

// byCommand returns a connection over the stdin and stdout of a local command, as ssh does for ProxyCommand and ProxyJump.
func byCommand(c Config, name string, args ...string) (net.Conn, error) {
	cmd := exec.Command(name, args...)
	p := &piped{cmd: cmd, output: &buffer{maxBytes: maxStderr}, ended: make(chan struct{})}
	cmd.Stderr, cmd.WaitDelay = p.output, time.Second
	var err error
	if p.WriteCloser, err = cmd.StdinPipe(); err != nil {
		return nil, c.unreachable("%w", err)
	}
	out, in := io.Pipe()
	p.out, cmd.Stdout = out, in
	if err := cmd.Start(); err != nil {
		return nil, c.unreachable("%w", err)
	}
	go func() {
		err := cmd.Wait()
		if output := lastLine(string(p.output.Bytes())); output != "" {
			err = fmt.Errorf("%s", output)
		}
		if err == nil {
			err = io.EOF
		}
		in.CloseWithError(err)
		close(p.ended)
	}()
	return newNetConn(p, "tcp", c.addr()), nil
}

// piped is a stream over the stdin and stdout of a local command.
type piped struct {
	io.WriteCloser // its stdin
	out            *io.PipeReader
	cmd            *exec.Cmd
	output         *buffer
	ended          chan struct{}
	once           sync.Once
}

func (p *piped) Read(b []byte) (int, error) { return p.out.Read(b) }

// Close closes the command's input, as ssh does, and kills it if it has not exited after a second.
func (p *piped) Close() error {
	p.once.Do(func() {
		p.WriteCloser.Close()
		p.out.Close()
		go func() {
			select {
			case <-p.ended:
			case <-time.After(time.Second):
				p.cmd.Process.Kill()
			}
		}()
	})
	return nil
}
