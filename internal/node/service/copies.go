package service

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/node/host"
)

// Copy is a copy of a root-owned file, which belongs to a service's user.
type Copy struct{ From, To string }

// copied returns the mode and owner of the service's copies.
func (s Service) copied() Mode { return Mode{Bits: 0o400, Owner: s.User + ":" + s.User} }

// upToDateDigest returns a placeholder for the digest of an up-to-date copy, whose content only the host knows.
func (c Copy) upToDateDigest() string { return "copy of " + c.From }

// Seen returns the observed digest of a copy, given the host's file digests and modes. For an up-to-date copy, that is the placeholder
// that Disk expects.
func (s Service) Seen(c Copy, sums map[string]string, modes map[string]Mode) string {
	if sums[c.To] != "" && sums[c.To] == sums[c.From] && modes[c.To] == s.copied() {
		return c.upToDateDigest()
	}
	return sums[c.To]
}

// Mode holds a file's permission bits and owner.
type Mode struct {
	Bits  uint32
	Owner string // user:group
}

//go:embed copies.sh
var copiesText string

// MakeCopies creates the services' users, and brings their copies up to date.
func MakeCopies(ctx context.Context, h host.Host, services []*Service) error {
	return makeCopies(ctx, h, services, "")
}

// RefreshCopies is like MakeCopies, but skips originals that are missing. The step that writes those also copies them.
func RefreshCopies(ctx context.Context, h host.Host, services []*Service) error {
	return makeCopies(ctx, h, services, "LATER=yes\n")
}

func makeCopies(ctx context.Context, h host.Host, services []*Service, later string) error {
	var calls strings.Builder
	for _, s := range services {
		if s == nil || s.User == "" {
			continue
		}
		m := s.copied()
		fmt.Fprintf(&calls, "copies %s %s %o", s.User, m.Owner, m.Bits)
		for _, c := range s.Copies {
			fmt.Fprintf(&calls, " %s %s", c.From, c.To)
		}
		calls.WriteString("\n")
	}
	if calls.Len() == 0 {
		return nil
	}
	_, err := host.Output(ctx, h, host.Script{What: "copy the files that services read",
		Text: "set -eu\n" + later + copiesText + calls.String()})
	return err
}
