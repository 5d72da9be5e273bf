package host

import (
	"context"
	"io"
	"net"
	"time"
)

// Host is a machine on which quorate can run commands. Every error names the host. An unreachable host always yields an error, never an
// empty result.
type Host interface {
	// Name returns the host's name in the cluster file.
	Name() string
	// Run runs one command as root. A non-zero exit status yields an *ExitError, and the Result still holds the output. A lost connection
	// (ErrUnreachable) or a timeout (context.DeadlineExceeded) is never an *ExitError.
	Run(context.Context, Cmd) (Result, error)
	// ReadFile returns a file's content, or fs.ErrNotExist if the file does not exist.
	ReadFile(context.Context, string) ([]byte, error)
	// WriteFiles replaces files atomically, in one round trip. All are staged and verified before the first is renamed into place. An old
	// file with different content is backed up. kept has one entry per file, in order: the path of the backup, or "" if there is none.
	WriteFiles(context.Context, []File) (kept []string, err error)
	// Upload streams a large file to path, owned by root. It is compressed and resumable, and returns at once if path already has the
	// right SHA-256. sent is the number of bytes transferred. An existing file is not backed up.
	Upload(ctx context.Context, from Blob, path string) (sent int64, err error)
	// Dial opens a "tcp" or "unix" connection from the host. The connection supports deadlines, so gRPC and net/http clients can use it.
	Dial(ctx context.Context, network, addr string) (net.Conn, error)
	// Close closes the connection to the host.
	Close() error
}

// Dialer is the part of a Host that clients need. They reach servers from the host's side, so that no port has to be open to the
// operator's machine.
type Dialer interface {
	Name() string
	Dial(ctx context.Context, network, addr string) (net.Conn, error)
}

// Runner is the part of a Host that scripts need.
type Runner interface {
	Name() string
	Run(context.Context, Cmd) (Result, error)
}

// Cmd is one command: an argv (never a shell string), with its input and limits.
type Cmd struct {
	Args  []string
	Stdin io.Reader
	// Unit, if set, runs the command as the transient systemd unit quorate-<Unit>.service. The unit keeps running if the connection
	// breaks, and another Run with the same Unit waits for it before starting its own. The context's deadline stops the unit, but
	// cancellation does not. Stdin is read completely and stored on the host before the unit starts.
	Unit string
	// Secret keeps arguments and output out of errors and logs.
	Secret bool
	// What names the command in errors. By default, its arguments do.
	What string
	// Data names the files and directories on the host that the command processes in full, and Bytes counts any other
	// data. Each MiB adds a second to the time limit, unless the context has a deadline.
	Data  []string
	Bytes int64
	// Extra is added to the time limit in the same way, for a command that watches its own progress.
	Extra time.Duration
	// Stream is for a command that exits at the end of Stdin. It may run as long as it keeps reading. It cannot be combined with Unit.
	Stream bool
	// OutputIsProgress makes any output restart the caller's limits.Idle. It cannot be combined with Unit.
	OutputIsProgress bool
}

// label names the command in an error.
func (c Cmd) label() string {
	if c.What != "" {
		return clip(c.What, 80)
	}
	return label(c.Args, c.Secret)
}

// Result holds a command's output.
type Result struct{ Stdout, Stderr []byte }

// File is a file to write. The content of a Secret file never appears in errors.
type File struct {
	Path    string
	Content []byte
	Mode    uint32 // permission bits; 0 means 0644
	Owner   string // "user:group"; empty means root:root
	Secret  bool
	// NoBackup means that the file's previous content must not remain on the host.
	NoBackup bool
}

// Blob is a local file that is identified by its digest.
type Blob struct {
	Path   string
	SHA256 string // hex
	Size   int64
	Mode   uint32
}

// ExitError means that a command ran and failed. For a Secret command, it holds only the name of the binary.
type ExitError struct {
	Host   string
	What   string // as in Cmd
	Args   []string
	Code   int
	Stderr string // complete; Error shows only the last line
}
