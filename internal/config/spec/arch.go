package spec

import (
	"slices"
	"strings"
)

// The supported CPU architectures.
const (
	AMD64 = "amd64"
	ARM64 = "arm64"
)

// ArchOf returns the architecture for its name in Go or uname -m, or "" if it is not supported.
func ArchOf(name string) string {
	return map[string]string{"": AMD64, AMD64: AMD64, "x86_64": AMD64, ARM64: ARM64, "aarch64": ARM64}[strings.ToLower(name)]
}

// ArchKey returns a host's arch value for the output of uname -m. It is empty for the default architecture.
func ArchKey(machine string) string { return strings.TrimPrefix(ArchOf(machine), AMD64) }

// CPUArch returns the host's architecture.
func (h Host) CPUArch() string { return ArchOf(h.Arch) }

// CPUArchs returns the architectures of all hosts, sorted.
func (s Spec) CPUArchs() (all []string) {
	for _, arch := range []string{AMD64, ARM64} {
		if slices.ContainsFunc(s.Hosts, func(h Host) bool { return h.CPUArch() == arch }) {
			all = append(all, arch)
		}
	}
	return all
}

func validateArch(r *report, path string, h Host) {
	if h.CPUArch() == "" {
		r.bad(path, "amd64 or arm64", "there are no binaries for %s", shown(h.Arch))
	}
}
