package spec

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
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

// Processor is the host's.
func (h Host) Processor() string { return ArchOf(h.Arch) }

// Processors are those of all hosts, sorted.
func (s Spec) Processors() (all []string) {
	for _, arch := range []string{AMD64, ARM64} {
		if slices.ContainsFunc(s.Hosts, func(h Host) bool { return h.Processor() == arch }) {
			all = append(all, arch)
		}
	}
	return all
}

func judgeArch(r *report, c *Cluster, path string, h Host) {
	if h.Processor() == "" {
		r.bad(path, "amd64 or arm64", "there are no programs for %s", shown(h.Arch))
	} else if c.Spec.Origin().Has(model.HostsAreCopied) && len(c.Spec.Processors()) > 1 &&
		!slices.ContainsFunc(c.Alike(h.Name), func(name string) bool {
			like, there := c.Host(name)
			return !there || like.Processor() == h.Processor()
		}) {
		r.bad(path, "the processor of a host with its role", "a new host gets the programs of another, and none of those is %s", h.Processor())
	}
}
