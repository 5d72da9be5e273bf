package spec

import (
	"slices"
	"strings"
)

// The processors that hosts may have.
const (
	AMD64 = "amd64"
	ARM64 = "arm64"
)

// ArchOf is the processor of a name as Go or uname -m has it; "": none that quorate serves.
func ArchOf(name string) string {
	return map[string]string{"": AMD64, AMD64: AMD64, "x86_64": AMD64, ARM64: ARM64, "aarch64": ARM64}[strings.ToLower(name)]
}

// ArchKey is what the file says of a machine by uname -m: nothing of the default.
func ArchKey(machine string) string { return strings.TrimPrefix(ArchOf(machine), AMD64) }

// CPUArch is the host's.
func (h Host) CPUArch() string { return ArchOf(h.Arch) }

// CPUArchs are those of all hosts, sorted.
func (s Spec) CPUArchs() (all []string) {
	for _, arch := range []string{AMD64, ARM64} {
		if slices.ContainsFunc(s.Hosts, func(h Host) bool { return h.CPUArch() == arch }) {
			all = append(all, arch)
		}
	}
	return all
}

func judgeArch(r *report, path string, h Host) {
	if h.CPUArch() == "" {
		r.bad(path, "amd64 or arm64", "there are no binaries for %s", shown(h.Arch))
	}
}
