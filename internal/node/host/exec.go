package host

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"quorate.dev/quorate/internal/util/limits"
)

// call describes one process to run on the host.
type call struct {
	argv   []string
	what   string // its name in errors
	secret bool
	stdin  io.Reader
	stdout *buffer // if nil, a new one is used
	stream bool    // as in Cmd
	bulk   bool    // its input is large, and must leave room for other traffic

	outputIsProgress bool // as in Cmd
}

// exec runs a process as root and waits for it to exit. If it exceeds its deadline, timeout(1) kills it on the host too.
func (h *sshHost) exec(ctx context.Context, c call) (Result, error) {
	began := limits.Now()
	if err := ctx.Err(); err != nil {
		return Result{}, cutShort(ctx, h.cfg.Name, c.what, began)
	}
	defer announce(ctx, h.cfg.Name, c.what)()
	ctx, cancel := h.bound(ctx, &c)
	defer cancel()
	argv := c.argv
	if end, ok := ctx.Deadline(); ok {
		secs := int(time.Until(end).Seconds()) + 3
		argv = append([]string{"timeout", "-k", "5", strconv.Itoa(secs)}, argv...)
	}
	stdout, stderr := c.stdout, &buffer{maxBytes: maxStderr, drop: maxDropped}
	if stdout == nil {
		stdout = &buffer{}
	}
	stdout.full, stderr.full = make(chan struct{}), make(chan struct{})
	if c.outputIsProgress {
		stdout.written = func() { limits.Progressed(ctx) }
		stderr.written = stdout.written
	}
	p, err := h.start(ctx, c.what, argv, stdout, stderr)
	if err != nil {
		return Result{}, err
	}
	if c.outputIsProgress {
		limits.Progressed(ctx) // the login has had its own limit
	}
	if c.bulk {
		c.stdin = throttled(c.stdin, p.roundTrip)
	}
	go p.feed(c.stdin)
	waiting, stop := until(ctx, stdout.full, stderr.full, p.noisy)
	defer stop()
	_, err = await(waiting, func() (struct{}, error) { return struct{}{}, p.wait() }, func(struct{}) {})
	if over := p.tooMuch(h.cfg.Name, c.what, stdout, stderr); over != nil {
		go p.kill()
		return Result{}, over
	}
	if ctx.Err() != nil && err != nil && !isExit(err) {
		go p.kill()
		return Result{stdout.Bytes(), stderr.stderrText()}, cutShort(ctx, h.cfg.Name, c.what, began)
	}
	stdout.Write(p.out)
	stderr.Write(p.error)
	res := Result{stdout.Bytes(), stderr.stderrText()}
	if bad := p.inputErr.Load(); bad != nil {
		return res, Errorf(h.cfg.Name, "%s: read its input: %w", c.what, bad.error)
	}
	if err == nil && !p.begun {
		return Result{}, Errorf(h.cfg.Name, "%s: the login shell did not run it and printed %q: give user %s a POSIX shell on that host",
			c.what, lastLine(string(res.Stdout)+string(res.Stderr)), p.conn.cfg.User)
	}
	if user := suggestedUser(res.Stdout); !p.begun && user != "" {
		return Result{}, p.conn.cfg.notRoot(user)
	}
	return res, h.classifyExit(c, res, err)
}

// tooMuch returns an error if the command or the login shell exceeded the output limit.
func (p *process) tooMuch(host, what string, stdout, stderr *buffer) error {
	switch {
	case p.isNoisy():
		return loginOutputError(host, what)
	case stdout.isFull(), stderr.isFull():
		return &TooMuchError{host, what, maxStdout}
	}
	return nil
}

// classifyExit distinguishes a failed process from a lost connection.
func (h *sshHost) classifyExit(c call, res Result, err error) error {
	if err == nil {
		return nil
	}
	exit, is := errors.AsType[*ssh.ExitError](err)
	if !is {
		return lost(h.cfg.Name, c.what, err)
	}
	e := &ExitError{Host: h.cfg.Name, What: c.what, Args: c.argv, Code: exit.ExitStatus(), Stderr: string(res.Stderr)}
	e.Code = cmp.Or(e.Code, 128) // killed by an unknown signal
	if c.secret {
		e.Args, e.Stderr = c.argv[:1], ""
	}
	return e
}

func isExit(err error) bool { return errors.As(err, new(*ssh.ExitError)) }

// script runs shell code of any length, and parses its frames. The code is sent on stdin, before the input, so it does not appear in the
// host's process list. If it fails, no frames are returned.
func (h *sshHost) script(ctx context.Context, what, text string, stdin io.Reader, live *liveOutput) (Reply, error) {
	if live == nil {
		live = newLiveOutput()
	}
	if stdin == nil {
		stdin = strings.NewReader("")
	}
	text = live.frames.Shell() + text
	res, err := h.exec(ctx, call{
		argv:   evaluated(text, nil),
		what:   what,
		stdin:  io.MultiReader(strings.NewReader(text), stdin),
		stdout: &live.out,
		stream: live.stream,
		bulk:   live.stream,
	})
	if err != nil {
		return Reply{}, err
	}
	reply, err := live.frames.Parse(res.Stdout)
	if err != nil {
		return Reply{}, Errorf(h.cfg.Name, "%s: %w", what, err)
	}
	h.loginNoise.add(reply.Noise())
	return reply, nil
}

// evaluated returns the command that reads a script from stdin and runs it.
func evaluated(text string, args []string) []string {
	return append([]string{"sh", "-c", `eval "$(head -c ` + strconv.Itoa(len(text)) + `)"`, "sh"}, args...)
}

// liveOutput is a script's output, which may be read while it arrives.
type liveOutput struct {
	frames Frames
	out    buffer
	stream bool // the script reads a large input, as with Cmd.Stream
}

func newLiveOutput() *liveOutput { return &liveOutput{frames: NewFrames()} }

// hasLine reports whether a part contains a line so far.
func (t *liveOutput) hasLine(part, line string) bool {
	return slices.Contains(strings.Split(t.frames.Partial(t.out.Bytes()).Text(part), "\n"), line)
}

// process is a started session.
type process struct {
	sess  *ssh.Session
	conn  *conn
	stdin io.WriteCloser
	first string
	once  sync.Once

	inputErr atomic.Pointer[readError]

	stdout, stderr *skipper
	noise          *noiseLog
	noisy          chan struct{} // closed if the login shell prints too much before the command starts
	noisyOnce      sync.Once
	// wait sets these: whether the command started and, if not, what was printed instead.
	begun      bool
	out, error []byte
}

func (h *sshHost) start(ctx context.Context, what string, argv []string, stdout, stderr io.Writer) (*process, error) {
	argv, mark := marked(argv, h.cfg.test.path)
	sess, c, err := h.session(ctx)
	if err != nil {
		return nil, err
	}
	command, first, err := c.asRoot(argv, c.cfg.sudoPassword)
	if err != nil {
		sess.Close()
		c.release()
		return nil, err
	}
	p := &process{sess: sess, conn: c, first: first, noise: &h.loginNoise, noisy: make(chan struct{})}
	p.stdout, p.stderr = newSkipper(stdout, mark, p.tooNoisy), newSkipper(stderr, mark, p.tooNoisy)
	sess.Stdout, sess.Stderr = p.stdout, p.stderr
	if p.stdin, err = sess.StdinPipe(); err == nil {
		_, err = await(ctx, func() (struct{}, error) { return struct{}{}, sess.Start(command) }, func(struct{}) {})
	}
	if err != nil {
		go p.kill()
		if ctx.Err() != nil {
			return nil, Errorf(h.cfg.Name, "start %s: %w", what, limits.WithHint(ctx.Err()))
		}
		return nil, lost(h.cfg.Name, what, err)
	}
	return p, nil
}

// feed writes the input and closes it. Only a read error counts, because a process need not consume all its input. That error is recorded
// before the process sees the end of its input.
func (p *process) feed(in io.Reader) {
	defer p.stdin.Close()
	if _, err := io.WriteString(p.stdin, p.first); err != nil || in == nil {
		return
	}
	_, err := io.Copy(p.stdin, readErrors{in})
	if bad, is := errors.AsType[readError](err); is {
		p.inputErr.Store(&bad)
	}
}

// roundTrip returns once sshd has received everything that was sent before, or the session has ended.
func (p *process) roundTrip() {
	_, _ = p.sess.SendRequest("keepalive@openssh.com", true, nil) // sshd declines it, which is a response too
}

// wait waits for the process to exit, and for all its output.
func (p *process) wait() error {
	err := p.sess.Wait()
	p.done()
	var noise, more []byte
	noise, p.out = p.stdout.end()
	more, p.error = p.stderr.end()
	p.begun = p.stdout.begun
	p.noise.add(noise)
	p.noise.add(more)
	return err
}

// kill ends the session. sshd forwards the signal for most users, and closes the pipes in any case.
func (p *process) kill() {
	p.once.Do(func() {
		p.sess.Signal(ssh.SIGTERM)
		p.conn.release()
	})
	p.sess.Close()
}

// tooNoisy is called when the login shell has exceeded its output limit.
func (p *process) tooNoisy() { p.noisyOnce.Do(func() { close(p.noisy) }) }

func (p *process) isNoisy() bool {
	select {
	case <-p.noisy:
		return true
	default:
		return false
	}
}

func (p *process) done() { p.once.Do(p.conn.release) }

// readErrors wraps a reader's errors, to distinguish them from the writer's.
type readErrors struct{ io.Reader }

type readError struct{ error }

func (r readErrors) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != nil && err != io.EOF {
		err = readError{err}
	}
	return n, err
}
