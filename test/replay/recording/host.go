package recording

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"
	"sync"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

// Failure is a recorded error.
type Failure struct {
	Message string
	Matches []string `json:",omitempty"` // the keys of the sentinels that it wrapped

	canceled bool // quorate lost interest, which says nothing about the cluster
}

var sentinels = map[string]error{"unreachable": host.ErrUnreachable, "absent": fs.ErrNotExist, "timeout": context.DeadlineExceeded}

func failureOf(err error) *Failure {
	if err == nil {
		return nil
	}
	f := &Failure{Message: err.Error(), canceled: errors.Is(err, context.Canceled)}
	for name, sentinel := range sentinels {
		if errors.Is(err, sentinel) {
			f.Matches = append(f.Matches, name)
		}
	}
	return f
}

func (f *Failure) Error() string { return f.Message }

func (f *Failure) Unwrap() []error {
	return lists.Map(f.Matches, func(name string) error { return sentinels[name] })
}

var errWrite = errors.New("a recorded command must not change a host")

// recordedHost responds from a recording.
type recordedHost struct {
	recording *Recording
	config    host.Config
	real      host.Host // nil in a replay

	mu      sync.Mutex
	servers []io.Closer
	closed  bool
}

func (h *recordedHost) Name() string { return cmp.Or(h.config.Name, h.config.Address) }

func (h *recordedHost) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	if c.Unit != "" || c.Stream {
		return host.Result{}, errWrite
	}
	var script []byte
	if c.Stdin != nil {
		var err error
		script, err = io.ReadAll(c.Stdin)
		if err != nil {
			return host.Result{}, err
		}
		c.Stdin = bytes.NewReader(script)
	}

	frames, framed := host.FramesOf(script)
	request := Request{Host: h.config.Address, Name: "run " + strings.Join(c.Args, " ")}
	if framed {
		const shell = 4 // the arguments that start the shell, which include the script's length
		request = Request{Host: h.config.Address, Name: "run " + c.What, Args: strings.Join(c.Args[shell:], " "),
			Digest: host.Sum(script[len(frames.Shell()):])}
	}
	e := h.recording.respond(request, func() Exchange { return h.run(ctx, c, script) })

	result := host.Result{Stdout: []byte(e.Body)}
	if framed {
		result.Stdout = frames.Print(lists.Map(e.Sections, func(d Data) string { return string(d) })...)
	}
	switch {
	case e.Code != 0:
		return result, &host.ExitError{Host: h.Name(), What: c.What, Args: c.Args, Code: e.Code, Stderr: e.Error.Message}
	case e.Error != nil:
		return host.Result{}, e.Error
	}
	return result, nil
}

func (h *recordedHost) run(ctx context.Context, c host.Cmd, script []byte) Exchange {
	result, err := h.real.Run(ctx, c)
	e := Exchange{Error: failureOf(err)}
	if exit, ok := errors.AsType[*host.ExitError](err); ok {
		e = Exchange{Code: exit.Code, Error: &Failure{Message: exit.Stderr}}
	}

	frames, framed := host.FramesOf(script)
	if !framed {
		e.Body = Data(result.Stdout)
		return e
	}
	reply := frames.Partial(result.Stdout)
	for _, name := range reply.Names() {
		isClock := c.What == "probe" && name == "now" // it would seem to be off by the time that recording takes
		if content, _ := reply.Part(name); !isClock {
			e.Sections = append(e.Sections, Data(name), Data(content))
		}
	}
	return e
}

func (h *recordedHost) ReadFile(ctx context.Context, path string) ([]byte, error) {
	e := h.recording.respond(Request{Host: h.config.Address, Name: "read " + path}, func() Exchange {
		content, err := h.real.ReadFile(ctx, path)
		return Exchange{Body: Data(content), Error: failureOf(err)}
	})
	if e.Error != nil {
		return nil, e.Error
	}
	return []byte(e.Body), nil
}

func (h *recordedHost) WriteFiles(context.Context, []host.File) ([]string, error) {
	return nil, errWrite
}

func (h *recordedHost) Upload(context.Context, host.Blob, string) (int64, error) { return 0, errWrite }

func (h *recordedHost) closeLater(server io.Closer) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return fs.ErrClosed
	}
	h.servers = append(h.servers, server)
	return nil
}

func (h *recordedHost) Close() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	errs := lists.Map(h.servers, io.Closer.Close)
	h.servers = nil
	h.closed = true
	if h.real != nil {
		errs = append(errs, h.real.Close())
	}
	return errors.Join(errs...)
}
