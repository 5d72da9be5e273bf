package service

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/node/host"
)

// StampEnv is the environment variable that holds the stamp: the digest of the configuration with which a process was started.
const StampEnv = "QUORATE_CONFIG"

// OtherBinary is a placeholder for the digest of a component whose binary has a different version than desired.
const OtherBinary = "other program"

// VersionEnv is the environment variable that holds the version of a process's binary.
const VersionEnv = "QUORATE_VERSION"

// StampMark is replaced by the stamp in a service's files. It is for services that cannot report the stamp through their environment,
// such as nginx, which serves it on its health port.
const StampMark = "@QUORATE_CONFIG@"

// File is a file that a service reads.
type File struct {
	host.File
	// Cold files are kept up to date on disk, but changing them causes no restart. For example, only an etcd member without data reads
	// --initial-cluster.
	Cold bool
}

// Service is the desired state of one component on one host.
type Service struct {
	Name    string // unit name without ".service"
	Version string // of its binary; "" if that comes from the distribution
	Kind    Kind   // nil means Systemd
	Unit    string // its definition without the stamp; for systemd, the unit file
	Files   []File
	// User is the system user that it runs as; "" means root. Copies lists the root-owned files that it reads through copies.
	User   string
	Copies []Copy
	// OOMScore is the unit's OOMScoreAdjust. It is not part of the stamp, because it changes without a restart.
	OOMScore int
	// Reload is true if a change to Files needs only a reload, provided that the unit is unchanged (nginx).
	Reload bool
	// Resumes is true if the service keeps running without its definition until its last client disconnects, which counts as stopped
	// (Watch.Drains). If it is needed again before then, a reload is enough and closes no connections.
	Resumes bool
	// Verify lists the commands that validate the files before they take effect. "{}" is replaced by the staging directory.
	Verify [][]string
	// Made is set if kubeadm generates the definition.
	Made *Made
	// Once lists the files that the process reads only at startup, and that its stamp does not cover.
	Once []string
	// Certs lists the certificates that it reads, by their names in package pki.
	Certs []string
}

// Path returns the path of the service's definition.
func (s Service) Path() string { return s.kind().Path(s.Name) }

func (s Service) kind() Kind {
	if s.Kind == nil {
		return Systemd{}
	}
	return s.Kind
}

// Stamp returns the digest of everything that the process loads at startup.
func (s Service) Stamp() string { return s.kind().stamp(s) }

// Rendered returns the files to write.
func (s Service) Rendered() []host.File { return s.kind().files(s) }

// Disk returns the digest of the desired files on disk.
func (s Service) Disk() string { return s.kind().disk(s) }

// written is embedded in the kinds whose files quorate writes.
type written struct{}

// stamp covers the unit, every file that is not cold, and the version of the binary. Another build of the same version has the same stamp.
func (written) stamp(s Service) string {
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

// files ends with the stamped definition, unless kubeadm generates that.
func (written) files(s Service) []host.File {
	stamp := s.Stamp()
	var out []host.File
	for _, f := range s.Files {
		f.Content = []byte(strings.ReplaceAll(string(f.Content), StampMark, stamp))
		out = append(out, f.File)
	}
	if s.Made != nil {
		return out
	}
	return append(out, host.File{Path: s.Path(), Content: []byte(s.kind().Stamped(s, stamp)), Mode: 0o600})
}

func (written) disk(s Service) string {
	sums := map[string]string{}
	for _, f := range s.Rendered() {
		sums[f.Path] = host.Sum(f.Content)
	}
	for _, c := range s.Copies {
		sums[c.To] = c.upToDateDigest()
	}
	if s.Made != nil {
		return s.digestOf(s.Made.wanted()) + "-" + DiskDigest(sums)
	}
	return DiskDigest(sums)
}

// DiskDigest returns one digest for a map from paths to SHA-256 sums. A missing file has the sum "".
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
