package host

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"sync"

	"quorate.dev/quorate/internal/util/plain"
)

// quiet is the advice for a login shell that prints something.
const quiet = "make sure its .bashrc, profile and sshrc print nothing when there is no terminal"

// ShellNoise reports that a host's login shell prints something when a command is run over SSH. quorate skips that output, but it can
// break other tools.
type ShellNoise struct {
	Host string
	Text string // the start of the output, escaped for a terminal
}

func (n ShellNoise) String() string {
	return fmt.Sprintf("%s: its shell prints something before or after each command (%q): "+quiet, n.Host, n.Text)
}

// Noise returns what the host's login shell has printed in any command so far, and whether it has printed anything.
func Noise(h Host) (ShellNoise, bool) {
	if n, ok := h.(interface{ noise() (ShellNoise, bool) }); ok {
		return n.noise()
	}
	return ShellNoise{}, false
}

// maxNoise is how many bytes of the login shell's output are retained.
const maxNoise = 200

// noiseLog retains the first output of a host's login shell.
type noiseLog struct {
	mu   sync.Mutex
	text string
}

func (n *noiseLog) add(noise []byte) {
	noise = bytes.TrimSpace(noise)
	if len(noise) == 0 {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.text == "" {
		n.text = plain.Line(string(noise[:min(len(noise), maxNoise)]))
	}
}

// loginOutputError returns the error for a command that never started because the login shell kept printing.
func loginOutputError(host, what string) error {
	return Errorf(host, "%s: its shell printed more than %d KiB before the command started, so it was stopped: "+quiet, what, maxWaiting>>10)
}

func (h *sshHost) recordNoise(noise []byte) { h.loginNoise.add(noise) }

func (h *sshHost) noise() (ShellNoise, bool) {
	h.loginNoise.mu.Lock()
	defer h.loginNoise.mu.Unlock()
	return ShellNoise{h.cfg.Name, h.loginNoise.text}, h.loginNoise.text != ""
}

// begin is a script that sets the environment, prints a marker on stdout and stderr, and execs the command. Output before the marker is
// the login shell's. It always runs as root. It resets the umask, because that of a hardened host would make binaries inaccessible to
// services that run as other users.
const begin = `umask 022; export LC_ALL=C PATH="$1"; shift; printf '%s\n' "$0"; printf '%s\n' "$0" >&2; exec "$@"`

// marked wraps argv in the begin script with the given PATH, and returns the marker.
func marked(argv []string, path string) (with []string, mark string) {
	b := make([]byte, 8)
	rand.Read(b) // never fails
	mark = "quorate-begin-" + hex.EncodeToString(b)
	return append([]string{"sh", "-c", begin, mark, path}, argv...), mark
}

// maxWaiting limits the output before the marker. A shell that prints more is assumed never to run the command.
const maxWaiting = 256 << 10

// skipper is a writer that forwards only what follows the marker.
type skipper struct {
	to   io.Writer
	mark []byte // including its line break
	over func() // called once, if more than maxWaiting bytes precede the marker

	mu      sync.Mutex
	waiting []byte // the output before the marker
	begun   bool
	full    bool
}

func newSkipper(to io.Writer, mark string, over func()) *skipper {
	return &skipper{to: to, mark: []byte(mark + "\n"), over: over}
}

// Write buffers p until the marker has arrived, and forwards it from then on.
func (s *skipper) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.begun {
		return s.to.Write(p)
	}
	if s.full {
		return 0, errEnough // makes the reader stop
	}
	from := max(0, len(s.waiting)-len(s.mark)) // the marker may have started in the previous write
	s.waiting = append(s.waiting, p...)
	at := bytes.Index(s.waiting[from:], s.mark)
	if at < 0 {
		if len(s.waiting) > maxWaiting {
			s.full, s.waiting = true, s.waiting[:maxNoise]
			s.over()
			return 0, errEnough
		}
		return len(p), nil
	}
	at += from
	rest := s.waiting[at+len(s.mark):]
	s.begun, s.waiting = true, s.waiting[:at]
	if len(rest) > 0 {
		if _, err := s.to.Write(rest); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// errEnough stops the reading of output that has exceeded its limit.
var errEnough = errors.New("the command was stopped")

// end is called after the last write, and returns the output before the marker as noise. If there was no marker, the command did not run,
// and instead holds the output that explains why.
func (s *skipper) end() (noise, instead []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.begun {
		return s.waiting, nil
	}
	return nil, s.waiting
}
