package hosttest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/lists"
)

var _ host.Host = (*Fake)(nil)

// KeptAt is the directory in which a Fake backs up replaced files.
var KeptAt = layout.Quorate().Kept + "/20060102T150405Z"

// Fake is an in-memory Host. Its methods are safe for concurrent use.
type Fake struct {
	name string

	mu      sync.Mutex
	files   map[string]host.File
	replies []reply
	faults  []*fault
	calls   []Call
	dials   map[string]func(context.Context) (net.Conn, error)
	down    error
	closed  bool
}

// Call records one call of a Host method.
type Call struct {
	Op    string   // Run, ReadFile, WriteFiles, Upload, Dial
	Args  []string // argv, or paths, or network and address
	Cmd   host.Cmd // for Run
	Stdin []byte   // for Run
	Err   error    // what it returned
}

// String returns the call on one line, for comparison in tests.
func (c Call) String() string { return strings.TrimSpace(c.Op + " " + strings.Join(c.Args, " ")) }

// Handler responds to a command.
type Handler func(ctx context.Context, c host.Cmd, stdin []byte) (host.Result, error)

type reply struct {
	prefix []string
	do     Handler
}

// New returns a Fake without files.
func New(name string) *Fake {
	return &Fake{name: name, files: map[string]host.File{}, dials: map[string]func(context.Context) (net.Conn, error){}}
}

// Handle registers a handler for the commands that start with prefix, or for all commands if there is no prefix. The longest prefix wins,
// then the latest registration. The handler may use the Fake.
func (f *Fake) Handle(do Handler, prefix ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.replies = append(f.replies, reply{prefix, do})
}

// Reply makes the commands that start with prefix succeed with the given output.
func (f *Fake) Reply(stdout string, prefix ...string) {
	f.Handle(func(context.Context, host.Cmd, []byte) (host.Result, error) {
		return host.Result{Stdout: []byte(stdout)}, nil
	}, prefix...)
}

// Exit makes the commands that start with prefix fail with an exit status.
func (f *Fake) Exit(code int, stderr string, prefix ...string) {
	f.Handle(func(_ context.Context, c host.Cmd, _ []byte) (host.Result, error) {
		return host.Result{Stderr: []byte(stderr)}, &host.ExitError{Host: f.name, Args: c.Args, Code: code, Stderr: stderr}
	}, prefix...)
}

// Framed returns the output of a host.Query script, for use in a Handler. It takes the script's stdin, and the parts as alternating names
// and payloads.
func Framed(stdin []byte, parts ...string) (host.Result, error) {
	f, ok := host.FramesOf(stdin)
	if !ok {
		return host.Result{}, fmt.Errorf("hosttest: %.40q is no script of host.Ask", stdin)
	}
	return host.Result{Stdout: f.Print(parts...)}, nil
}

// Frames returns a Handler that responds to a script with these frames, by name.
func Frames(frames map[string]string) Handler {
	return func(_ context.Context, _ host.Cmd, stdin []byte) (host.Result, error) {
		var parts []string
		for name, text := range frames {
			parts = append(parts, name, text)
		}
		return Framed(stdin, parts...)
	}
}

// Put stores a file with mode 0644, without recording a call or making a backup.
func (f *Fake) Put(path, content string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.files[path] = host.File{Path: path, Content: []byte(content), Mode: 0o644, Owner: "root:root"}
}

// File returns a stored file, and whether it exists.
func (f *Fake) File(path string) (host.File, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	file, ok := f.files[path]
	return file, ok
}

// Paths returns the paths of all files, sorted.
func (f *Fake) Paths() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Sorted(maps.Keys(f.files))
}

// Calls returns all calls so far, in the order in which they started.
func (f *Fake) Calls() []Call {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.calls)
}

// Ran returns the argv of each Run call so far, joined by spaces.
func (f *Fake) Ran() []string {
	var ran []string
	for _, c := range f.Calls() {
		if c.Op == "Run" {
			ran = append(ran, strings.Join(c.Args, " "))
		}
	}
	return ran
}

// DialTo makes Dial(network, addr) connect to a real address on this machine.
func (f *Fake) DialTo(network, addr, realNetwork, realAddr string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dials[network+" "+addr] = func(ctx context.Context) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, realNetwork, realAddr)
	}
}

// Name returns the host's name.
func (f *Fake) Name() string { return f.name }

// Close makes every later call fail.
func (f *Fake) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	return nil
}

// Run records the command and responds as scripted.
func (f *Fake) Run(ctx context.Context, c host.Cmd) (res host.Result, err error) {
	var stdin []byte
	if c.Stdin != nil {
		if stdin, err = io.ReadAll(c.Stdin); err != nil {
			return res, host.Errorf(f.name, "run: read its input: %w", err)
		}
	}
	err = f.call(ctx, Call{Op: "Run", Args: slices.Clone(c.Args), Cmd: c, Stdin: stdin}, func() error {
		do := f.handler(c.Args)
		if do == nil {
			return host.Errorf(f.name, "hosttest: no reply is scripted for %q", c.Args)
		}
		res, err = do(ctx, c, stdin)
		return err
	})
	return res, err
}

func (f *Fake) handler(args []string) Handler {
	f.mu.Lock()
	defer f.mu.Unlock()
	var best Handler
	length := -1
	for _, r := range f.replies {
		if len(r.prefix) >= length && len(r.prefix) <= len(args) && slices.Equal(r.prefix, args[:len(r.prefix)]) {
			best, length = r.do, len(r.prefix)
		}
	}
	return best
}

// ReadFile returns the content of a stored file.
func (f *Fake) ReadFile(ctx context.Context, path string) (b []byte, err error) {
	err = f.call(ctx, Call{Op: "ReadFile", Args: []string{path}}, func() error {
		file, ok := f.File(path)
		if !ok {
			return host.Errorf(f.name, "read %s: %w", path, fs.ErrNotExist)
		}
		b = slices.Clone(file.Content)
		return nil
	})
	return b, err
}

// WriteFiles stores files, and backs up the old ones under KeptAt.
func (f *Fake) WriteFiles(ctx context.Context, files []host.File) (kept []string, err error) {
	paths := lists.Map(files, func(file host.File) string { return file.Path })
	err = f.call(ctx, Call{Op: "WriteFiles", Args: paths}, func() error {
		f.mu.Lock()
		defer f.mu.Unlock()
		for _, file := range files {
			kept = append(kept, f.put(file))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return kept, nil
}

func (f *Fake) put(file host.File) (kept string) {
	file.Mode = cmp.Or(file.Mode, 0o644)
	file.Owner = cmp.Or(file.Owner, "root:root")
	file.Content = slices.Clone(file.Content)
	if old, ok := f.files[file.Path]; ok && !file.NoBackup && string(old.Content) != string(file.Content) {
		kept = KeptAt + file.Path
		for n := 2; ; n++ {
			if _, taken := f.files[kept]; !taken {
				break
			}
			kept = fmt.Sprintf("%s-%d%s", KeptAt, n, file.Path)
		}
		old.Path = kept
		f.files[kept] = old
	}
	f.files[file.Path] = file
	return kept
}

// Upload stores a copy of a local file.
func (f *Fake) Upload(ctx context.Context, from host.Blob, path string) (sent int64, err error) {
	err = f.call(ctx, Call{Op: "Upload", Args: []string{path}}, func() error {
		b, err := os.ReadFile(from.Path)
		if err != nil {
			return host.Errorf(f.name, "upload %s: %w", path, err)
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		if old, ok := f.files[path]; !ok || string(old.Content) != string(b) {
			sent = int64(len(b))
		}
		mode := cmp.Or(from.Mode, 0o644)
		f.files[path] = host.File{Path: path, Content: b, Mode: mode, Owner: "root:root"}
		return nil
	})
	return sent, err
}

// Dial connects to the address that DialTo registered.
func (f *Fake) Dial(ctx context.Context, network, addr string) (c net.Conn, err error) {
	err = f.call(ctx, Call{Op: "Dial", Args: []string{network, addr}}, func() error {
		f.mu.Lock()
		do := f.dials[network+" "+addr]
		f.mu.Unlock()
		if do == nil {
			return &net.OpError{Op: "dial", Net: network, Err: fmt.Errorf("from %s to %s: connection refused", f.name, addr)}
		}
		c, err = do(ctx)
		return err
	})
	if err != nil && c != nil {
		c.Close()
		c = nil
	}
	return c, err
}

// Local returns a fake host whose commands run on this machine. Its files are not this machine's.
func Local(name string) *Fake {
	f := New(name)
	f.Handle(RunLocally)
	return f
}

// RunLocally is a Handler that runs the command on this machine.
func RunLocally(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
	c.Stdin = bytes.NewReader(in)
	return host.Local("localhost").Run(ctx, c)
}
