package service

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/host"
)

// StampEnv is the environment variable by which a running process tells the
// digest of the configuration it was started with.
const StampEnv = "QUORATE_CONFIG"

// OtherBinary stands for the files of a component whose program is linked in another version.
const OtherBinary = "other program"

// VersionEnv is the environment variable by which a running process tells the
// version of its program.
const VersionEnv = "QUORATE_VERSION"

// StampMark stands for the stamp where a service cannot tell it by its
// environment (nginx serves it on its health port instead).
const StampMark = "@QUORATE_CONFIG@"

// AsFound stands for the digest of what others have made and nobody changes.
const AsFound = "as found"

// File is a file that a service reads.
type File struct {
	host.File
	// Cold files are kept true on disk, but a change of one is no reason to
	// restart the service (etcd's --initial-cluster is read only by an empty member).
	Cold bool
}

// Service is one component of one host, as its kind runs it.
type Service struct {
	Name    string // unit name without ".service"
	Version string // of its program; "" for one of the distribution
	Kind    Kind   // nil: Systemd
	Unit    string // its definition, which gets the stamp: for systemd the unit file
	Files   []File
	// User is the system user that it runs as; "" is root. Copies are files of
	// root's that it reads.
	User   string
	Copies []Copy
	// OOMScore is the unit's OOMScoreAdjust. It is not part of the stamp, because it changes without a restart.
	OOMScore int
	// Reload says that a change of Files, the unit being the same, needs only
	// a reload (nginx).
	Reload bool
	// Resumes: without its definition it goes on until its last client is gone, which
	// counts as stopped (Watch.Drains). If it is wanted again before that, a reload is
	// enough and cuts nobody off.
	Resumes bool
	// Verify are the commands that check the files before they take effect;
	// "{}" is replaced by the folder under which they are staged.
	Verify [][]string
	// Made is set when another program writes the definition.
	Made *Made
	// Untouched says that others have installed it, and that it stays as it was found:
	// nothing of it is written. It counts as wanted while it is there and runs.
	Untouched bool
	// Once are files that the process reads at its start only, beside those of its stamp.
	Once []string
	// Certs are the names (package pki) of the certificates it reads.
	Certs []string
}

// Path is where the definition lies.
func (s Service) Path() string { return s.kind().Path(s.Name) }

func (s Service) kind() Kind {
	if s.Kind == nil {
		return Systemd{}
	}
	return s.Kind
}

// Stamp is the digest of all that the running process has read at its start:
// the unit, every file that is not cold, and its program by version: another
// build of the same version is the same program.
func (s Service) Stamp() string {
	if s.Untouched {
		return AsFound
	}
	if s.Made != nil {
		return s.Made.stamp()
	}
	lines := []string{"unit " + host.Sum([]byte(s.Unit))}
	if s.Version != "" {
		lines = append(lines, "version "+s.Version)
	}
	for _, f := range s.Files {
		if !f.Cold {
			lines = append(lines, f.Path+" "+host.Sum(f.Content))
		}
	}
	return digest(lines)[:16]
}

// Rendered are the files as they must lie on the disk, the stamped definition
// last, unless another program writes that.
func (s Service) Rendered() []host.File {
	stamp := s.Stamp()
	var out []host.File
	for _, f := range s.Files {
		f.Content = []byte(strings.ReplaceAll(string(f.Content), StampMark, stamp))
		out = append(out, f.File)
	}
	if s.Made != nil || s.Untouched {
		return out
	}
	return append(out, host.File{Path: s.Path(), Content: []byte(s.kind().Stamped(s, stamp)), Mode: 0o600})
}

// Disk is the digest of the files as they must lie on the disk.
func (s Service) Disk() string {
	if s.Untouched {
		return AsFound
	}
	sums := map[string]string{}
	for _, f := range s.Rendered() {
		sums[f.Path] = host.Sum(f.Content)
	}
	for _, c := range s.Copies {
		sums[c.To] = c.faithful()
	}
	if s.Made != nil {
		return digest(s.Made.wanted())[:16] + "-" + DiskDigest(sums)
	}
	return DiskDigest(sums)
}

// DiskDigest is the digest of files by path and SHA-256; a missing file has
// the digest "".
func DiskDigest(sums map[string]string) string {
	var lines []string
	for path, s := range sums {
		lines = append(lines, path+" "+s)
	}
	return digest(lines)[:16]
}

func digest(lines []string) string {
	slices.Sort(lines)
	return host.Sum([]byte(strings.Join(lines, "\n")))
}
