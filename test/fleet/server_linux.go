package fleet

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/test/benchlab"
)

// loginTime is the CPU time that OpenSSH 9.2 with its default settings and a shell take for a login, rounded up.
const loginTime = 40 * time.Millisecond

// ReplaceSSHD replaces the sshd of a worker by an SSH server in this process, with the same keys and response. That server waits
// for as long as sshd computes, so the worker behaves like a host that has its own CPUs.
func (h *Hosts) ReplaceSSHD(address string, after time.Duration) error {
	s, err := newServer(filepath.Join(h.Dir, address), after)
	if err != nil {
		return err
	}
	sshd := h.running[address]
	network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", sshd.Process.Pid))
	if err != nil {
		return err
	}
	defer network.Close()
	_ = sshd.Process.Kill() // if it has exited, the port is free too
	_ = sshd.Wait()         // it was killed
	l, err := benchlab.InNetwork(network, func() (net.Listener, error) { return net.Listen("tcp", address+":22") })
	if err != nil {
		return err
	}
	h.listeners = append(h.listeners, l)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go s.serve(c)
		}
	}()
	return nil
}

// server does what sshd and respond.sh do, with the files in their directory.
type server struct {
	config ssh.ServerConfig
	dir    string
	after  time.Duration
}

func newServer(dir string, after time.Duration) (*server, error) {
	private, errPrivate := os.ReadFile(dir + "/host_key")
	authorized, errAuthorized := os.ReadFile(dir + "/authorized_keys")
	key, errKey := ssh.ParsePrivateKey(private)
	if err := cmp.Or(errPrivate, errAuthorized, errKey); err != nil {
		return nil, err
	}
	s := &server{dir: dir, after: after}
	s.config.AddHostKey(key)
	s.config.PublicKeyCallback = func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		if !bytes.Equal(ssh.MarshalAuthorizedKey(key), authorized) {
			return nil, errors.New("not an authorized key")
		}
		return nil, nil
	}
	return s, nil
}

func (s *server) serve(c net.Conn) {
	defer c.Close()
	time.Sleep(loginTime)
	_, channels, requests, err := ssh.NewServerConn(c, &s.config)
	if err != nil {
		return
	}
	go ssh.DiscardRequests(requests)
	for offered := range channels {
		if offered.ChannelType() != "session" {
			_ = offered.Reject(ssh.Prohibited, "a simulated worker forwards nothing") // the client may be gone
		} else if session, requests, err := offered.Accept(); err == nil {
			go s.session(session, requests)
		}
	}
}

var beginMark = regexp.MustCompile(`quorate-begin-[0-9a-f]+`)

// session answers one command. The client notices if anything cannot be sent.
func (s *server) session(c ssh.Channel, requests <-chan *ssh.Request) {
	defer c.Close()
	r := <-requests
	if r == nil || r.Reply(r.Type == "exec", nil) != nil {
		return
	}
	go ssh.DiscardRequests(requests)
	begin := beginMark.Find(r.Payload)
	fmt.Fprintf(c, "%s\n", begin)
	fmt.Fprintf(c.Stderr(), "%s\n", begin)
	var exit struct{ Status uint32 }
	if err := s.respond(c); err != nil {
		fmt.Fprintln(c.Stderr(), err)
		exit.Status = 1
	}
	_, _ = c.SendRequest("exit-status", false, ssh.Marshal(exit))
}

func (s *server) respond(c io.ReadWriter) error {
	script, errScript := io.ReadAll(c)
	response, errResponse := os.ReadFile(s.dir + "/response")
	commands, _ := os.ReadFile(s.dir + "/commands") // it is created with its first line
	errCount := os.WriteFile(s.dir+"/commands", append(commands, '\n'), 0o600)
	frames, framed := host.FramesOf(script)
	if !framed || !bytes.Contains(script, []byte(`frame "machine-id"`)) {
		return errors.New("a simulated worker runs no commands")
	}
	time.Sleep(s.after)
	var parts []string
	for section := range strings.SplitSeq(fmt.Sprintf("%snow\n%.6f\n", response, float64(time.Now().UnixMicro())/1e6), "\x00") {
		name, text, _ := strings.Cut(section, "\n")
		parts = append(parts, name, text)
	}
	_, err := c.Write(frames.Print(parts...))
	return cmp.Or(errScript, errResponse, errCount, err)
}
